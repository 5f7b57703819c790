# SQLite settings for profile=development.
cache_mb: 16
