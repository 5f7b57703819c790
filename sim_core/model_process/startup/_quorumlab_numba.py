"""Keep the user's compiled functions out of Numba's own cache, in any version of Numba.

Numba's `cache=True` stores machine code with the values of global variables, and checks only the file that
defines the function. So a run would get the parameters of an earlier one. For a module outside the private
copy, a sweep would even change later runs by hand. `../compiled` has a safe cache instead.

Installed libraries keep their caches, since they can take minutes to compile.

This runs before a user's script, so it imports no module that the script's folder could replace.
"""

from __future__ import annotations

import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any


def disable_cache(is_own: Callable[[str], bool]) -> bool:
    """Let `cache=True` do nothing in the source files for which `is_own` holds.

    Returns:
        False if Numba's caching is not imported yet.
    """
    caching: Any = sys.modules.get("numba.core.caching")
    if not hasattr(caching, "Cache"):
        return False

    def create(cls: Any, py_func: Any, *_: Any, **__: Any) -> Any:
        return caching.NullCache() if is_own(py_func.__code__.co_filename) else object.__new__(cls)

    caching.Cache.__new__ = staticmethod(create)
    return True
