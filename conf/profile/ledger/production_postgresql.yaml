# PostgreSQL settings for profile=production.
pool_size: 16
max_overflow: 16
