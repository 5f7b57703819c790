# The nodes replay any labelled table. quorumlab detects the settings that you leave at null, and --dry-run shows what it has found.
#   quorumlab run traffic=table traffic.path=flows.csv --dry-run
kind: table
path: null # text, JSON lines, Parquet or npz (arrays X and y), or a folder of such files
warmup_path: null # separate file whose benign rows fit the scaler, detector and threshold
catalogue: null # YAML catalogue of your own data sets, recognised by their columns
columns:
  label: null
  benign: null # benign labels (case-insensitive, * is a wildcard); every other label is an attack family
  numeric: null # features; null: all numeric columns except row numbers, times, identifiers, addresses and ports
  symbolic: []
  ignore: []
  node: null # id column that assigns rows to nodes (split=column)
  time: null # numbers or dates to sort by; null: row order
  bytes_transferred: null
  protocol: null # tcp, udp, icmp or an IANA number
max_mb: 1000 # larger files are subsampled to every n-th row
missing: null # drop (the row), zero or refuse; null: the known data set's setting, or drop
split: iid # which rows a node sees: iid, dirichlet (labels), column, time
split_alpha: 1.0 # for split=dirichlet; smaller values make the nodes' labels differ more
order: random # drawn with replacement, or time: each row once
attack_share: null # null: as in the table
transform: log1p # signed log, for heavy-tailed sizes and durations; or none
symbolic: drop # or one_hot
warmup_share: 0.5 # benign rows held out if there is no warmup_path
