# SQLite settings for profile=production.
cache_mb: 64
mmap_mb: 256
