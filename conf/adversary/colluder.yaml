# Poisoners that accept each other's proposals and reject all others.
kind: colluder
share: 0.2
count: null # a number of nodes in place of the share
