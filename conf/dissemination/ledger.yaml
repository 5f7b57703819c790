# All nodes read the shared ledger in the next step.
kind: ledger
lifetime: 100
