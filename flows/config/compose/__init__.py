"""Stage 2: merge files and overrides with Hydra."""
