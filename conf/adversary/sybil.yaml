# Colluders that all join the network at a later step.
kind: sybil
share: 0.2
join_step: 30
