"""The model's side of `user_models.trials`."""
