# The runs go to an existing Ray cluster that this machine has joined. Put the cluster's token in RAY_AUTH_TOKEN.
kind: ray_cluster
address: auto # HOST:PORT of the head node; auto: RAY_ADDRESS, or the cluster joined with `ray start`
min_nodes: null # if set, smaller networks run in local worker processes, without Ray
num_cpus: null # maximum CPUs; null: all of the cluster's, including those added later
nice: 0
object_store_mb: 128 # ignored: set by the cluster
dashboard: false # ignored: set by the cluster
max_in_flight: null # batches submitted at once; null: CPUs + 1
partitions: 1 # processes to split one large network across
wait_seconds: null # how long to wait for a node that is large enough; null: 1,800 if the cluster may grow, else 0
