# @package _global_
# Your own model: quorumlab run --model FILE.py:NAME. To register a model for forms and schedules,
# run quorumlab init --model FILE.py:NAME; see docs/guides/sweep.md
model: external

program: null # FILE.py:NAME, MODULE:NAME, a script, a notebook, a command or a program
run_as: null # command or program, for a command without braces; null: quorumlab tries the command
python: null # interpreter that has the model's dependencies; null: quorumlab's
parameters: {} # model arguments; omitted ones keep their defaults
config_name: null # a Hydra application's --config-name; null: that of its decorator
# intervention: {step: 400, tax: 0.01} # change the model during a run; see docs/guides/interventions.md
parameter_file: null # a JSON, YAML, TOML, INI or Python file that the model reads its parameters from
templates: [] # text files with {{name}} and {{seed}}
classes: {} # the class that builds an argument from nested parameters, such as {scenario: Scenario}
seed_parameter: null # the parameter that takes the seed; null: one with a usual name
seed_type: null # int, int31, numpy, random or random_state; own: a command seeds itself; null: as annotated, or int
further_seeds: null # other parameters that each get a seed; null: those with a usual name
not_seeds: [] # parameters that are only named like seeds, such as [infection_seed]
fixed_seeds: null # vary or keep a seed that the model fixes; [land.py:make.rng] keeps only that one; null: refuse it
stop_when: null # done, not running or never; null: not running; without simulation.steps, also a flag such as done
check_seed: true # check the results by repeating one run with a plain script
isolation: null # fork, reimport, process or none; null: the fastest that is safe
checkpoints: null # null: true for a class with step(); a program that can save its state needs true
inputs: [] # further files or patterns that results depend on
ignore: [] # files that results do not depend on, as in .gitignore
fresh: false # true: simulate again although no file has changed
metrics: {} # direction, unit and wording, such as {wait: {better: lower, unit: min}}
requirements: [] # packages or requirements.txt, for Ray to install on a cluster

resources: # what one run needs; points may have different values
  cpus: 1
  memory_mb: null
  gpus: null # whole GPUs, or a share of one such as 0.25; 0: none; null: every run sees all

collect:
  attributes: [] # attributes of the model to read as metrics
  reporters: null # a Python file whose functions each get the model and give a metric, such as measures.py
  names: [] # names for the values of a returned tuple, or the columns of a table without a header
  file: null # CSV or JSON file of results that each run writes
  patterns: {} # regular expressions for numbers in printed text or in the file, such as {ill: '(\d+) ill'}
  again: null # read Mesa's reporters again after each step; null: only if step() collects before it does anything else
  every: null # tables, reporters and stop_when take every Nth step and the last; null: only `agents` keeps just the last
  keep: null # the arrays and large dictionaries to store, such as [grid]; null: all, up to 1 GB in an experiment

simulation:
  steps: null # null: a model with steps runs until it ends, and is refused if it has no end

checkpoint:
  every: null # null: quorumlab saves only long runs, at intervals that it chooses

limits:
  max_seconds: null

alerts:
  stalled_seconds: null # a step may take any time
