"""Check stored runs: their hash chains (`verify`), and the rules of the ledger (`validation`).

`expectations` defines the rules as queries, and `selection` limits a query to some runs. `coverage`
counts the rows that each rule has seen, and `validation_report` holds the outcome.
`tasks/validation` runs the same rules through Great Expectations.
"""
