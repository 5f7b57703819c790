"""The threat model as ordinary Mesa code. It shares no code with the engine in `network/`."""
