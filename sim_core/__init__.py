"""The simulation engine, the built-in network model, the ledger and the analysis of results.

This package does not import Prefect, Ray, MLflow, Hydra or Great Expectations.
"""

import hashlib
import os
from pathlib import Path

from quorumlab.sim_core.system.folders.user_folders import cache_folder


def _set_numba_cache_dir() -> None:
    """Point Numba's cache at a directory named after the hash of all compiled sources.

    Numba only checks the file that defines a function, so it would reuse stale code after a change
    to another file. An existing NUMBA_CACHE_DIR takes precedence.
    """
    package = Path(__file__).parent
    if "NUMBA_CACHE_DIR" in os.environ:
        return
    digest = hashlib.sha256()
    for path in sorted((package / "built_in" / "engine").rglob("*.py")):
        source = path.read_bytes()
        if b"njit" in source or path.name == "state.py":
            digest.update(source)
    folder = cache_folder() / f"compiled-{digest.hexdigest()[:16]}"
    os.environ["NUMBA_CACHE_DIR"] = str(folder)


_set_numba_cache_dir()
