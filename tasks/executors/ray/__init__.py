"""Execute batches on Ray. Start with `ray_executor.py`, which describes the other modules."""
