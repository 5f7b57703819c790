# Isolated baseline: each node decides on its own signatures and shares nothing.
kind: none
lifetime: 100
