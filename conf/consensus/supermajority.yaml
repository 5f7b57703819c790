# At least a share of the votes cast (or of all nodes) accepts.
kind: supermajority
share: 0.6666666666666666
base: cast
min_turnout: 0.5
vote_deadline: 5
committee: null # voters per proposal; null: all nodes, or 100 above 1,000 nodes
