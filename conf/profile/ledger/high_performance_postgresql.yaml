# PostgreSQL settings for profile=high_performance.
pool_size: 32
max_overflow: 32
segments_at_once: 1000
