"""The plain script that repeats a run without quorumlab."""
