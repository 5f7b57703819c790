# @package _global_
# Your own model: quorumlab run --model FILE.py:NAME. To register a model for forms and schedules,
# run quorumlab init --model FILE.py:NAME; see docs/guides/project.md
model: external

program: null # FILE.py:NAME, MODULE:NAME, a command with {parameters}, or a program
python: null # interpreter that has the model's dependencies; null: quorumlab's
parameters: {} # model arguments; omitted ones keep their defaults
classes: {} # what builds an argument from nested parameters, such as {scenario: Scenario}
seed_parameter: null # the parameter that takes the seed; null: one with a usual name
seed_type: null # int, int31, numpy, random or random_state; null: as annotated, or int
check_seed: true # repeat one run in a fresh interpreter
isolation: null # fork, process or none; null: the fastest that is safe
checkpoints: null # null: true for a class with step(); a program that can save its state needs true
inputs: [] # further files or patterns that results depend on
ignore: [] # files that they do not depend on, as in .gitignore
fresh: false # true: simulate again although no file has changed
metrics: {} # direction, unit and wording, such as {wait: {better: lower, unit: min}}
requirements: [] # packages or requirements.txt, for Ray to install on a cluster

resources: # of one run
  cpus: 1
  memory_mb: null

collect:
  attributes: [] # attributes of the model to read as metrics
  names: [] # names for the values of a returned tuple
  file: null # CSV or JSON file of results that each run writes

simulation:
  steps: null # null: 100, or 1 for a function

checkpoint:
  every: null # null: long runs only, as often as is cheap

limits:
  max_seconds: null

alerts:
  stalled_seconds: null # a step may take any time
