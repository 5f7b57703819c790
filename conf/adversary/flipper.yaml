# Votes the opposite of what its own detector says.
kind: flipper
share: 0.2
count: null # a number of nodes in place of the share
