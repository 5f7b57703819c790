# quorumlab publishes to MLflow's database in WORKSPACE/mlflow.db, which needs no server.
kind: mlflow_local
uri: null
replicates: false # true: a child run for each replicate
