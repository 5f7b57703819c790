"""Give the built-in model's compiled functions a cache folder, without affecting other Numba code.

Numba checks only the file that defines a function, so it would reuse stale machine code after a change
to another file. The folder's name therefore contains a hash of all sources with compiled functions.

Numba reads its setting `CACHE_DIR` when a function is decorated. So an import hook changes that setting
only while a module of the engine is being imported. The variable NUMBA_CACHE_DIR would reach the caller
and the user's model too, and the engine's files cannot set the folder because run keys cover their code.
If the user has set NUMBA_CACHE_DIR, that folder is used.
"""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from functools import cache
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import ModuleType
from typing import Any

from quorumlab.sim_core.system.folders.user_folders import cache_folder

ENGINE_PREFIX = "quorumlab.sim_core.built_in.engine."
ENGINE_FOLDER = Path(__file__).parents[2] / "built_in" / "engine"
DECORATOR = b"njit"


@cache
def compiled_code_folder() -> Path:
    """Return the cache folder for the installed sources of the engine."""
    digest = hashlib.sha256()
    for path in sorted(ENGINE_FOLDER.rglob("*.py")):
        source = path.read_bytes()
        if DECORATOR in source or path.name == "state.py":
            digest.update(source)
    return cache_folder() / f"compiled-{digest.hexdigest()[:16]}"


class _EngineLoader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        if DECORATOR not in self.get_data(self.path):  # Numba is slow to import
            super().exec_module(module)
            return
        import numba

        config: Any = numba.config
        previous = config.CACHE_DIR
        config.CACHE_DIR = previous or str(compiled_code_folder())
        try:
            super().exec_module(module)
        finally:
            config.CACHE_DIR = previous


class EngineFinder:
    """An entry for `sys.meta_path` that loads the engine's modules with their cache folder."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, *_: object
    ) -> ModuleSpec | None:
        """Return the specification of a module of the engine, or None for any other module."""
        spec = PathFinder.find_spec(name, path) if name.startswith(ENGINE_PREFIX) else None
        if spec is None or spec.origin is None or type(spec.loader) is not SourceFileLoader:
            return None
        spec.loader = _EngineLoader(name, spec.origin)
        return spec
