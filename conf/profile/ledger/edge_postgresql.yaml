# PostgreSQL settings for profile=edge.
pool_size: 1
max_overflow: 1
