# Proposes signatures of its own benign traffic, to get that traffic blocked.
kind: poisoner
share: 0.2
count: null # a number of nodes in place of the share
