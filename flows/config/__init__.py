"""Turn overrides into a validated experiment and its points."""
