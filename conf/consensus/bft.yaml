# Byzantine quorum of all registered voters: floor((n + f) / 2) + 1, f = floor((n - 1) / 3).
kind: bft
min_turnout: 0.0 # the quorum already implies a minimum turnout
vote_deadline: 5
committee: null # voters per proposal; null: all nodes, or 100 above 1,000 nodes
