# What the manual teaches in MLflow and Prefect. Where a page describes a thing without naming
# it, the name is the one that the last release gave. services.py explains the keys.
# Each scene is an experiment of an integration test, so the names of points and metrics are that test's.

mlflow:
  study: # guides/mlflow.md, tutorial/your-project.md, "Share an MLflow server" in deployments/README.md
    - experiment: example
      filter: tags.quorumlab.experiment = 'small' AND tags.quorumlab.kind = 'point'
      runs: [loose, strict]
      parents: [small, small]
      tags: &origin
        - mlflow.source.name
        - mlflow.source.git.commit
        - quorumlab.commit
        - quorumlab.model_version
        - quorumlab.uncommitted_changes
        - quorumlab.workspace
      params: [parameters.boats, parameters.quota, simulation.steps, seed, started]
      metrics: [steps/stock, steps/stock_ci_low, steps/stock_ci_high]
      files: [replicates.csv]
    - experiment: example
      filter: tags.quorumlab.experiment = 'small' AND tags.quorumlab.kind = 'point'
      runs: [loose, strict]
      tags: [mlflow.user, quorumlab.code]
    - experiment: example
      filter: tags.quorumlab.experiment = 'small' AND tags.quorumlab.kind = 'experiment'
      runs: [small]
      tags: *origin
      files: [comparison.json, report.html]
    - experiment: example
      filter: tags.quorumlab.kind = 'point' AND params.`parameters.boats` = '30' AND metrics.`Outcome/landed` >= 0
      runs: [loose, strict]
    - experiment: example
      filter: tags.quorumlab.experiment = 'small' AND tags.quorumlab.kind = 'replicate'
      runs: [] # only with tracking.replicates=true
    - experiment: example # "Your tags, notes and files" in guides/mlflow.md
      filter: tags.quorumlab.experiment = 'small' AND run_name = 'strict'
      deleted: true
      runs: [strict]
      tags: [quorumlab.replaced_by]

  night: # "Scheduled studies" in guides/services.md
    - experiment: example
      filter: tags.quorumlab.kind = 'experiment' AND tags.regression = 'accepted'
      runs: ["example-????-??-??*"]
      files: [regression.md]

  own model: # model.py:simulate; guides/mlflow.md, "Records of the validation" in reference/results.md
    - experiment: model
      filter: tags.quorumlab.experiment = 'shop' AND tags.quorumlab.kind = 'point'
      runs: [days-0, days-1, days-7]
      tags: [mlflow.note.content]
      params: [parameters.days]
    - experiment: model
      filter: tags.quorumlab.experiment = 'shop' AND tags.quorumlab.kind = 'experiment'
      runs: [shop]
      tags: [mlflow.note.content]
      metrics: [Outcome/rate]
      files: [validation.html, validation.json, expectations]
    - experiment: model
      filter: tags.quorumlab.experiment = 'shop' AND run_name = 'days-7'
      runs: [days-7]
      tags: [quorumlab.code]
      metrics: [Outcome/rate]

  built-in model: # guides/mlflow.md
    - experiment: experiment
      filter: tags.quorumlab.experiment = 'mine' AND tags.quorumlab.kind = 'point'
      runs: [flipper, none]
      parents: [mine, mine]
      params: [adversary, simulation.nodes, started]
      metrics: [messages_sent, steps/messages_sent]
    - experiment: experiment
      filter: tags.quorumlab.experiment = 'mine' AND tags.quorumlab.kind = 'experiment'
      runs: [mine]
      metrics: [system/driver_rss_megabytes]
      files: [comparison.json, plots, report.html, runs.parquet, steps.parquet, summary.json]

  running: # "Watch a running experiment" in guides/mlflow.md
    - experiment: live
      filter: tags.quorumlab.experiment = 'mine' AND tags.quorumlab.kind = 'live_point' AND status = 'RUNNING'
      runs: [size-1, size-2]
      parents: [mine, mine]
      params: [parameters.size]
      metrics: [live/finished, live/failed, live/planned, Outcome/y]
    - experiment: live
      filter: tags.quorumlab.experiment = 'mine' AND tags.quorumlab.kind = 'live_experiment' AND status = 'RUNNING'
      runs: [mine]
      metrics: [live/finished, live/failed, live/planned]
    - experiment: live
      filter: tags.quorumlab.kind = 'point'
      runs: []

  watched to its end: # the same section
    - experiment: live
      filter: tags.quorumlab.experiment = 'mine' AND tags.quorumlab.kind = 'point'
      runs: [size-1, size-2]
      metrics: [live/finished, Outcome/y]
    - experiment: live
      filter: tags.quorumlab.experiment = 'mine' AND status = 'FINISHED'
      runs: [size-1]
      metrics: [Outcome/y]
    - experiment: live
      filter: tags.quorumlab.experiment = 'mine'
      runs: [mine, size-1, size-2]
      metrics: [Outcome/y]

  stopped: # the same section
    - experiment: live
      filter: tags.quorumlab.experiment = 'mine' AND status = 'KILLED'
      runs: [mine, size-1, size-2]

  replicates: # guides/mlflow.md, glossary.md; with tracking.prefix=/Shared/
    - experiment: /Shared/experiment
      filter: tags.quorumlab.experiment = 'mine' AND tags.quorumlab.kind = 'replicate'
      runs: [flipper / 0, flipper / 1, none / 0, none / 1]
      parents: [flipper, flipper, none, none]
      params: [replicate]
      metrics: [messages_sent]
    - experiment: /Shared/experiment
      filter: tags.quorumlab.experiment = 'mine' AND tags.quorumlab.kind = 'point'
      runs: [flipper, none]
    - experiment: /Shared/experiment
      filter: run_name LIKE '%(superseded)'
      runs: [none (superseded)]

  benchmark: # guides/speed.md
    - experiment: benchmarks
      filter: ""
      runs: ["*"]

flow runs:
  command: # guides/python.md, guides/services.md, glossary.md, "Share a Prefect server" in deployments/README.md
    flow: experiment
    name: shop
    labels: [quorumlab.workspace] # with a form or a night, only this subflow has it
    # The manual has the tasks' names in Python, such as `read_results`.
    tasks: [plan, register, simulate, simulate-0, validate, read-results, compare, write-results, publish]
    artifacts: [progress, results]

  form: # tutorial/your-project.md, guides/answers.md
    flow: model
    labels: [quorumlab.workspace]
    tasks: [register, simulate, validate, read-results, compare, write-results, publish]
    artifacts: [summary, results, verdicts, best]

  night: # guides/services.md
    flow: study
    labels: [quorumlab.workspace]
    tasks: [register, simulate, validate, read-results, compare, write-results, publish]
    artifacts: [regression]

deployments:
  project: # tutorial/your-project.md, "Forms" in guides/services.md, reference/models.md
    model/fishery:
      entrypoint: quorumlab.flows.forms.fishery
      fields: [boats, quota, growth, steps, replicates, seed, seeds, name, metrics]
    study/nightly-example:
      entrypoint: quorumlab.flows.study.study
      fields: [study, fail_on_worse, accept]
    study/study: {}
    compare/compare: {}
    experiment/experiment: {}
    reconcile/reconcile: {}
    clean/clean: {}

  no project: # "Deployments" in guides/services.md. names.yaml has all their fields
    quickstart/quickstart: {}
    sweep/sweep:
      fields: [name, nodes, seeds]
    study/study: {}
    compare/compare: {}
    experiment/experiment: {}
    canary/hourly-canary: {}
    benchmark/nightly-benchmark: {}
    reconcile/reconcile: {}
    clean/clean: {}
