"""The search report of the first release, which today's code cannot write again."""

from __future__ import annotations

from pathlib import Path


def keep_first_optimisation(path: Path) -> None:
    """Move aside an `optimisation.json` of the first release, which could have several goals."""
    kept = path.with_stem(f"{path.stem}-0.1")
    if path.is_file() and not kept.exists() and b'"importances":' in path.read_bytes():
        path.rename(kept)
