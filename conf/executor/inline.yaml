# The command executes the runs itself, one after the other.
kind: inline
address: auto # ray_cluster only
min_nodes: null # Ray only
num_cpus: null
nice: 0 # 0 to 19; higher means lower priority
object_store_mb: 128
dashboard: false
max_in_flight: null
partitions: 1
