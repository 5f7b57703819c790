# Colluders that all join the network at a later step.
kind: sybil
share: 0.2
join_step: 30
count: null # a number of nodes in place of the share
