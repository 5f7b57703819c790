# The model draws benign flows from profiles of services, and attacks from a schedule of campaigns.
kind: synthetic
mixture_alpha: 0.3 # each node sees mostly one or two services
warmup_flows: 256
# The last wave ends with step 94, however long the run is.
campaigns: # three waves, each on half of the nodes and in 30 % of their flows
  - {family: port_scan, start: 15, duration: 40, node_share: 0.5, flow_share: 0.3, intensity: 1.0}
  - {family: ddos, start: 35, duration: 40, node_share: 0.5, flow_share: 0.3, intensity: 1.0}
  - {family: exfiltration, start: 55, duration: 40, node_share: 0.5, flow_share: 0.3, intensity: 1.0}
drift: 0.0 # standard deviations per 1,000 steps, in a random direction per node
day_amplitude: 0.0 # daily cycle (1,440 steps) of bytes and packets, in standard deviations
day_steps: 1440
