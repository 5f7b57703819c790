# MLflow in WORKSPACE/mlflow.db, without a server.
kind: mlflow_local
uri: null
replicates: false # true: a child run for each replicate
