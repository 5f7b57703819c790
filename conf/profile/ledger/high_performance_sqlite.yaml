# SQLite settings for profile=high_performance.
cache_mb: 256
mmap_mb: 4096
wal_checkpoint_pages: 10000
segments_at_once: 1000
