"""The search report of the first release, which today's code cannot write again."""

from __future__ import annotations

from pathlib import Path


def keep_first_optimisation(folder: Path) -> None:
    """Move aside an `optimisation.json` of the first release, which could have several goals."""
    path = folder / "optimisation.json"
    kept = folder / "optimisation-0.1.json"
    if path.is_file() and not kept.exists() and b'"importances":' in path.read_bytes():
        path.rename(kept)
