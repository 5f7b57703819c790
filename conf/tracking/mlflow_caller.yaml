# quorumlab publishes to the store, experiment and active run that your calling program or MLflow's environment variables have set.
kind: mlflow_caller
uri: null # null: that of mlflow.set_tracking_uri, or MLFLOW_TRACKING_URI
prefix: "" # start of the name of the experiment, if the caller has set none
replicates: false # true: a child run for each replicate
