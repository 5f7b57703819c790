# Never proposes, never votes.
kind: silent
share: 0.2
count: null # a number of nodes in place of the share
