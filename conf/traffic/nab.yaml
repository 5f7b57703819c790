# Each node replays one univariate stream of the Numenta Anomaly Benchmark (Ahmad et al. 2017).
kind: nab
path: null # folder with data and labels; null: QUORUMLAB_DATA/nab (quorumlab data fetch nab)
files: # assigned to nodes round-robin; each node replays flows_per_node rows per step
  - ec2_network_in_257a54
  - ec2_network_in_5abac7
  - elb_request_count_8c0756
  - ec2_request_latency_system_failure
lags: 1 # features of a flow: the value and the lags - 1 before it
warmup_share: 0.15 # first share of the rows, at most 750: the benchmark's probationary period
