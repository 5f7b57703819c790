"""A package, so that its modules can share one `quorumlab up`."""
