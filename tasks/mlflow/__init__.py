"""Publication of experiments to MLflow."""
