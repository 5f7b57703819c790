"""The folders that quorumlab works in: workspace, project and caches."""
