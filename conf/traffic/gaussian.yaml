# Standard normal benign flows; attacks shift every feature. For controls and checks against theory.
kind: gaussian
features: 1
warmup_flows: 256
campaigns: []
drift: 0.0
day_amplitude: 0.0
day_steps: 1440
