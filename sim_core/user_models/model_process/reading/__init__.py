"""Read a model's metrics and tables."""
