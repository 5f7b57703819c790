"""Experiments as SLURM jobs: submit them, follow them, and use their nodes."""
