# quorumlab starts Ray for large simulations, and worker processes for all others. While `quorumlab up` runs, an experiment uses the Ray cluster of `up` if the experiment takes long, or if another experiment is running.
kind: auto
address: auto # ray_cluster only
min_nodes: null # smallest network for Ray; null: 1,000, or 1 in deployments and after `up`
num_cpus: null # null: all CPUs
nice: 0
object_store_mb: 128
dashboard: false # Ray's dashboard at http://127.0.0.1:8265; log in with your RAY_AUTH_TOKEN
max_in_flight: null # batches submitted at once; null: num_cpus + 1
partitions: 1 # processes to split one large network across
