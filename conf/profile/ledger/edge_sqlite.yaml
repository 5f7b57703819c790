# SQLite settings for profile=edge.
cache_mb: 2
