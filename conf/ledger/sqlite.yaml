# The ledger is the SQLite file WORKSPACE/ledger.db, in write-ahead mode.
kind: sqlite
detail: decisions # rows to store: decisions, votes, alerts or all; hashes always cover everything
segments_at_once: 500 # maximum segments in the write queue and in one transaction
lock_timeout_seconds: 30 # when waiting for another writer
statement_timeout_seconds: 600 # for read queries; null: no limit
synchronous: NORMAL # survives a killed process; FULL also survives power loss
cache_mb: 16 # page cache of each connection
mmap_mb: 0 # memory-mapped part of the file
temp_store: MEMORY # storage for temporary tables and sorting; or FILE
wal_checkpoint_pages: 1000 # size of the write-ahead log that triggers a WAL checkpoint
