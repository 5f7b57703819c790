# Cells of a torus; neighbours are the nodes in the same cell and the 8 around it.
kind: lattice
walk_rate: 0.0 # probability that a node moves to an adjacent cell, per step
width: null # null: the square root of the nodes
