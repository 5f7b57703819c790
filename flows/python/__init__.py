"""The Python interface: `quorumlab.run` and its `Results`, for scripts and notebooks."""
