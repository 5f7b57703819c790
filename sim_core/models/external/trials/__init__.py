"""Every execution of a model that is no run of an experiment."""
