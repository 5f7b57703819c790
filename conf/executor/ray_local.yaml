# quorumlab starts a local Ray for the experiment, which executes the runs.
kind: ray_local
address: auto # ray_cluster only
min_nodes: null # if set, smaller networks run in local worker processes, without Ray
num_cpus: null # null: all CPUs
nice: 0
object_store_mb: 128
dashboard: false # Ray's dashboard at http://127.0.0.1:8265; log in with your RAY_AUTH_TOKEN
max_in_flight: null # batches submitted at once; null: num_cpus + 1
partitions: 1 # processes to split one large network across
