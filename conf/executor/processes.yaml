# Local worker processes execute the runs. They start faster and use less memory than Ray.
kind: processes
address: auto # ray_cluster only
min_nodes: null # Ray only
num_cpus: null # worker processes; null: one per CPU
nice: 0 # 0 to 19; higher means lower priority
object_store_mb: 128
dashboard: false
max_in_flight: null # batches submitted at once; null: num_cpus + 1
partitions: 1 # Ray only
