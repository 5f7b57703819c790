"""Give the user's compiled functions a cache in the private copy.

Numba's `cache=True` stores machine code with the values of global variables, and checks only the file that
defines the function. The code would outlive an edit of any other file, such as a `parameter_file`. For a
module outside the copy, the cache would also be the user's own, so a sweep would change later runs by hand.
`Checkout` empties the private cache whenever such a value may have changed.

Installed libraries keep their caches, since they can take minutes to compile. That rules out the variable
`NUMBA_CACHE_DIR`, so Numba's setting is changed only while it locates the cache of a user's function.

This runs before a user's script, so it imports no module that the script's folder could replace.
"""

from __future__ import annotations

import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

FOLDER = f"__pycache__{os.sep}numba"
"""The cache, relative to the top of the copy."""


def redirect_cache(folder_for: Callable[[str], str]) -> bool:
    """Let `folder_for` name the cache of each source file, or give "" for the usual one.

    Returns:
        False if Numba's caching is not imported yet.
    """
    caching: Any = sys.modules.get("numba.core.caching")
    if not hasattr(caching, "CacheImpl"):
        return False
    locator = caching.CacheImpl._locator_classes[0]  # noqa: SLF001 - it follows `CACHE_DIR`
    locate = locator.from_function

    def from_function(function: Any, file: str) -> Any:
        usual = caching.config.CACHE_DIR
        caching.config.CACHE_DIR = folder_for(file) or usual
        try:
            return locate(function, file)
        finally:
            caching.config.CACHE_DIR = usual

    locator.from_function = staticmethod(from_function)
    return True
