# Accepts or rejects at random, each half of the time.
kind: random_voter
share: 0.2
accept_probability: 0.5
count: null # a number of nodes in place of the share
