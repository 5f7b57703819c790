# What the manual of 0.6.0 teaches in MLflow and Prefect, beyond the names of 0.5.0. Never change or remove
# a name. services.py explains the keys. Each scene is an experiment of an integration test, so the names of
# points and metrics are that test's.

mlflow:
  study: # "What you find there" and "Compare points" in guides/mlflow.md
    - experiment: example
      filter: tags.quorumlab.experiment = 'small' AND tags.quorumlab.kind = 'point'
      runs: [loose, strict]
      parents: [small, small]
      tags: [mlflow.user, quorumlab.code]
      params: [started]

  built-in model: # the same sections
    - experiment: experiment
      filter: tags.quorumlab.experiment = 'mine' AND tags.quorumlab.kind = 'point'
      runs: [flipper, none]
      parents: [mine, mine]
      params: [started]

  running: # "Live runs in MLflow" in reference/services.md
    - experiment: live
      filter: tags.quorumlab.experiment = 'mine' AND tags.quorumlab.kind = 'live_point'
      runs: [size-1, size-2]
      parents: [mine, mine]
      metrics: [Result/y]

  watched to its end: # the same section
    - experiment: live
      filter: tags.quorumlab.experiment = 'mine'
      runs: [mine, size-1, size-2]
      metrics: [Result/y]

flow runs:
  form: # "The page of a flow run" in guides/services.md, "Artifacts and labels" in reference/services.md
    labels: [quorumlab.workspace]
    tasks: [register, simulate, validate, read-results, compare, write-results, publish]

  night: # the same sections
    labels: [quorumlab.workspace]
    tasks: [register, simulate, validate, read-results, compare, write-results, publish]
