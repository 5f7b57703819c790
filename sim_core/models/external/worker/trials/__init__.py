"""The model's side of `external.trials`."""
