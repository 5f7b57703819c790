# What the manual of 0.7.0 teaches in MLflow and Prefect, beyond the names of 0.6.0. Never change or remove
# a name. services.py explains the keys. Each scene is an experiment of an integration test, so the names of
# points and metrics are that test's.

mlflow:
  own model: # "Compare points" in guides/mlflow.md
    - experiment: model
      filter: tags.quorumlab.experiment = 'shop' AND run_name = 'days-7'
      runs: [days-7]
      params: [code]
      metrics: [Outcome/rate, Result/rate]
    - experiment: model
      filter: tags.quorumlab.experiment = 'shop' AND tags.quorumlab.kind = 'experiment'
      runs: [shop]
      metrics: [Outcome/rate]
