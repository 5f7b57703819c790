# The command submits a SLURM job, and returns. The job uses worker processes if it has one node, and Ray if it has several.
kind: slurm
sbatch: "" # options of sbatch, such as: --nodes=2 --cpus-per-task=32 --time=4:00:00
jobs: 0 # small jobs that join the job's Ray cluster when SLURM starts them
array_sbatch: "" # options of sbatch for each small job; empty: the same as above
address: auto # auto: the job starts its own Ray, if it needs one
min_nodes: null # if set, smaller networks run on the first node, without Ray
nice: 0
object_store_mb: 128 # ignored
dashboard: false # ignored
num_cpus: null # maximum CPUs; null: all of the job's
max_in_flight: null # batches submitted at once; null: CPUs + 1
partitions: 1 # processes to split one large network across
wait_seconds: null # how long to wait for a node that is large enough; null: 300
