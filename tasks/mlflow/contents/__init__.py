"""What an experiment's MLflow runs hold. `content` builds it from `names`, `curves` and `descriptions`."""
