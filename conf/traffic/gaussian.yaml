# Benign flows are standard normal, and an attack shifts every feature. Use this for controls and for checks against theory.
kind: gaussian
features: 1
warmup_flows: 256
campaigns: []
drift: 0.0
day_amplitude: 0.0
day_steps: 1440
