# The nodes replay NSL-KDD (Tavallaee et al. 2009), which has the labelled connections of a testbed.
kind: nsl_kdd
path: null # folder of the files; null: QUORUMLAB_DATA/nsl-kdd (quorumlab data fetch nsl_kdd)
file: KDDTest+.txt
warmup_file: KDDTrain+_20Percent.txt # its benign rows fit the scaler, detector and threshold
split: iid # which rows a node sees: iid, dirichlet (labels), column, time (the file's order)
split_alpha: 1.0 # for split=dirichlet; smaller values make the nodes' labels differ more
split_column: service # for split=column; keeps the rows of one service together
order: random # drawn with replacement, or time: each row once
attack_share: null # null: as in the file, 57 %
transform: none # or log1p
symbolic: drop # or one_hot
warmup_share: 0.5 # benign rows held out if warmup_file is the replayed file
