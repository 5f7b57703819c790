# quorumlab publishes to an MLflow server.
kind: mlflow_server
uri: null # null: MLFLOW_TRACKING_URI
prefix: "" # start of the names of experiments, such as /Shared/
replicates: false # true: a child run for each replicate
