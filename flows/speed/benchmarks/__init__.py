"""What `quorumlab benchmark` measures, and how."""
