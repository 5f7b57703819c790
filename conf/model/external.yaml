# @package _global_
# Your own model: quorumlab run --model FILE.py:NAME. To register a model for forms and schedules,
# copy this file within this folder and set `program`; see docs/guides/your-own-model.md
model: external

program: null # FILE.py:NAME, MODULE:NAME, a command with {parameters}, or a program
python: null # interpreter that has the model's dependencies; null: quorumlab's
parameters: {} # model arguments; omitted ones keep their defaults
checkpoints: false # whether a program in another language can save its state
metrics: {} # direction, unit and wording, such as {wait: {better: lower, unit: min}}

simulation:
  steps: null # null: 100, or 1 for a function
