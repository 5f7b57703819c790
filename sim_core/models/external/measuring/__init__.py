"""Time and profile the runs of a user's model. `worker/probe` is the side of the model's Python."""
