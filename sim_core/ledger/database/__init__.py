"""The database under the ledger: where it is, how it is opened, and its transactions.

`location` says whether a workspace uses SQLite or PostgreSQL. `engine` opens the database, and
`migrations` upgrades the tables of an earlier release. `transactions` repeats what has failed for a
passing reason, and `operations` counts and times the calls. `sqlite_files`, `sqlite_urls` and
`snapshot` handle SQLite's files.
"""
