"""Time and profile the runs of a user's model. `model_process/probe` is the side of the model's Python."""
