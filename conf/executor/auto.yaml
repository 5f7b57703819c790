# Starts Ray if simulations are large, and otherwise worker processes. Joins the Ray of `quorumlab up` if the experiment lasts, or is not alone.
kind: auto
address: auto # ray_cluster only
min_nodes: null # smallest network for Ray; null: 1,000, or 1 in deployments and after `up`
num_cpus: null # null: all CPUs
nice: 0
object_store_mb: 128
dashboard: false # Ray's dashboard at http://127.0.0.1:8265; log in with your RAY_AUTH_TOKEN
max_in_flight: null # batches submitted at once; null: num_cpus + 1
partitions: 1 # processes to split one large network across
