# The ledger is a PostgreSQL database. Put the password in PGPASSWORD or ~/.pgpass.
kind: postgresql
url: null # postgresql://USER@HOST:PORT/DATABASE; null: the variable QUORUMLAB_LEDGER_URL
detail: decisions # rows to store: decisions, votes, alerts or all; hashes always cover everything
segments_at_once: 500 # maximum segments in the write queue and in one transaction
lock_timeout_seconds: 30 # when waiting for another writer
statement_timeout_seconds: 600 # for read queries; null: no limit
pool_size: 4 # connections that are kept open
max_overflow: 8 # extra connections when the pool is exhausted
