"""The stages of an experiment, and the services that they use."""
