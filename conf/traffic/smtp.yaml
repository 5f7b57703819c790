# The nodes replay the smtp set of ADBench (Han et al. 2022), which has 95,156 mail connections with three features, and 30 attacks.
kind: smtp
path: null # folder of 34_smtp.npz, or the file; null: QUORUMLAB_DATA/adbench (quorumlab data fetch smtp)
split: iid # which rows a node sees: iid, dirichlet (labels), time (the file's order)
split_alpha: 1.0 # for split=dirichlet; smaller values make the nodes' labels differ more
order: random # drawn with replacement, or time: each row once
attack_share: null # null: as in the file, 0.03 %; a higher share repeats the same 30 attacks
transform: none # the features are logarithms already
symbolic: drop
warmup_share: 0.5 # benign rows held out to fit the scaler, detector and threshold
