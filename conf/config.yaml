# Experiment defaults. Order matters: later entries override earlier ones, and this
# file's own keys come before all groups. Units and meanings: docs/reference/configuration.md
defaults:
  - _self_
  - design: none # how points are sampled
  - ledger: sqlite # where results are stored
  - validation: strict # how invalid runs are handled
  - tracking: mlflow_local # where results are published
  - executor: auto # where runs are executed
  - orchestrator: prefect # whether the experiment runs as a Prefect flow
  - model: network # the model to simulate
  - optional profile: null # preset for a type of machine
  - optional profile/ledger@ledger: ${profile}_${ledger} # the preset's database settings

workspace: workspace

experiment:
  name: null # null: the study's name plus a hash of the configuration
  seed: 1
  replicates: null # null: 30, or one run if the model draws no random numbers
  seeds: null # [3, 17, 42]: your own model gets exactly these seeds, one per replicate
  trials: null # 5000: each run calls your own function so many times, each with another seed
  question: null # the study's question in your own words, as the heading of its answer
  labels: null # a pattern for the labels of the points that a part sweeps, such as "{part}-{rate}"
  until: null # stopping rule that adds replicates as needed, see docs/guides/answers.md

# Points to compare, as LABEL: [overrides]. If empty, the base configuration is the only point.
points: {}

# What the study measures; see docs/guides/metrics.md. By default, quorumlab chooses.
# outcomes: {peak: "max(ill)", rate: dead / size}

# What a series is after its run has ended: last, zero or unknown, for all series or for each.
# after_end: {stock: last, sold: zero}

# The columns that identify a row, if a run returns a table of conditions.
# within: [rule, load]

# Where a result tips; see docs/guides/thresholds.md.
# thresholds: {critical: {x: density, y: crossed, level: 0.5, half_width: 0.005}}

# What the study shows; see docs/guides/figures.md. By default, quorumlab chooses.
# figures: {peaks: {x: beta, y: peak, color: size}}
# titles: {beta: Infection rate, peak: Most cases at once}

output:
  tables: true # verdicts, result tables, the report and paper/
  plots: true
  bands: null # true: curves show the spread of the runs; null: only with uncertain inputs
  time: {unit: step, per_step: 1, start: null} # what a step means, such as a day

# Inputs for which each replicate draws new values; see docs/guides/uncertainty.md
uncertainty:
  factors: null # KEY: {distribution: normal, mean: ..., sd: ...}
  table: null # a file with a draw in each row, or the name of a calibration
  seeds: 1 # runs per draw

# Settings of `quorumlab optimise`; see docs/guides/analyse.md
optimise:
  factors: null # KEY: {low: ..., high: ...} or KEY: [value, ...]
  metric: null
  trials: 50
  constraints: null # "METRIC <= NUMBER", or a list of them
  sampler: auto # tpe, nsgaii, random, sobol
  seed: null
  batch: 8
  start: null # points to try first: [{KEY: VALUE}, ...]
  confirm: null # fresh replicates of the best point and the start

# Settings of `quorumlab calibrate`; see docs/guides/calibrate.md
calibrate:
  data: null # a table of observations
  factors: null # KEY: its prior, such as {low: ..., high: ...}
  noise: null # normal, poisson, negative_binomial, binomial or none; null: normal if the data has sd
  runs: 2000
  draws: 4000 # rows of posterior.csv
  batch: 100 # smallest number of runs in a round
  sheet: null
  columns: null # the columns to fit, or {COLUMN: METRIC}; null: all
  rows: null # the rows to fit, such as {region: north}; null: all
  series: null # level, total, running_total or running_total_of_steps; null: level
  time: null # the column with times
  date_order: null # day_first, month_first or year_first
  start: null # time of the first step; null: that of the first row
  per_step: null # length of a step in the time column

comparison:
  baseline: null # label of a point; null: the first
  metrics: [] # empty: the model's main metrics and the cost
  cost: {} # weights of the derived metric `cost`, such as {missed: 3, benign_blocked: 0.5}
  alpha: 0.05
  smallest_effect: 0.05 # fraction of the baseline's mean (counted as at least 0.2 for metrics between 0 and 1)
  deterministic: false # true: the model uses no randomness, so differences are facts
  percentiles: [] # across runs, such as [50, 95]
  tradeoff: null # {cost: METRIC, effect: METRIC}
  timing_seconds: null # how long a scheduled study may time a changed model; null: as long as its runs took, at least 60; 0: no timing
  where: {} # the answer is about the points with these values, such as {loss: 0.5}

checkpoint:
  every: 50

retention:
  every_hours: null # hours between clean-ups at the end of commands; null: only `quorumlab clean`
  max_workspace_mb: null # above this size, plots and tables of old experiments are deleted
  keep_days: 30

adaptation:
  enabled: false # true: throttle while the machine is under load

# Monitoring of a running experiment, see docs/guides/services.md
monitoring:
  enabled: true
  every_seconds: 1
  port: null # serves /metrics, /health and /ready on localhost

# Thresholds that trigger an alert
alerts:
  enabled: true
  cpu_percent: 85 # used by other programs
  memory_percent: 90
  response_seconds: 1
  error_percent: 5
  throughput_drop_percent: 20
  stalled_seconds: 60

# logs/quorumlab.log in the workspace, see docs/guides/services.md
logging:
  level: INFO # DEBUG, INFO, WARNING, ERROR
  format: human # json: an object per line

# Profiling of the first run, see docs/built-in/plugins.md
profiling:
  kind: "off" # time, memory, growth: reports in experiments/NAME/profiles

limits:
  max_seconds: 300
  memory_mb: null # null: no limit
  max_runs: 1000000
  max_estimated_mb: null # null: the memory of the machine
  attempts: 3
