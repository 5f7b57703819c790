# Honest until its reputation is high, then colludes permanently.
kind: sleeper
share: 0.2
wake_reputation: 0.8 # mean reputation at which it starts to collude
count: null # a number of nodes in place of the share
