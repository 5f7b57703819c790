# More than half accept, votes weighted by the reputation of the voters.
kind: weighted
base: cast
min_turnout: 0.5
vote_deadline: 5
committee: null # voters per proposal; null: all nodes, or 100 above 1,000 nodes
