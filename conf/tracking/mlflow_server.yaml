# An MLflow server.
kind: mlflow_server
uri: null # null: MLFLOW_TRACKING_URI
replicates: false # true: a child run for each replicate
