# PostgreSQL settings for profile=development.
pool_size: 4
max_overflow: 4
