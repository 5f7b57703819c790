"""Let Python find `flows` and `sim_core`, the packages of the first release.

Old scripts do not import `quorumlab` first, so `quorumlab_old_imports.pth` loads this file under another
name whenever Python starts. That is why it imports nothing until an old name is asked for.
"""

import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec
    from typing import Any

PACKAGES = ("flows", "sim_core")


class OldPackageFinder:
    """Answers for an old package only if the user has no module of that name."""

    def __init__(self) -> None:
        self._asking: set[str] = set()

    def find_spec(self, name: str, *_: object, **__: object) -> "ModuleSpec | None":
        """Return how to load an old module, or None to leave it to Python."""
        package = name.partition(".")[0]
        if package not in PACKAGES or name in self._asking:
            return None
        if name == package:
            is_ours = not self._is_taken(name)
        else:
            is_ours = hasattr(sys.modules.get(package), "__quorumlab_alias__")
        if not is_ours:
            return None
        from quorumlab.sim_core.compat.modules import spec_of

        return spec_of(name)

    def _is_taken(self, name: str) -> bool:
        """Return whether Python would find code of this name that is not in quorumlab's checkout."""
        from pathlib import Path

        found = self._ask_others(name)
        ours = self._ask_others("quorumlab")
        if found is None:
            return False
        if found.origin is None:  # folders without __init__.py, which may hold only data
            return any(any(Path(f).rglob("*.py")) for f in found.submodule_search_locations or ())
        if ours is None or ours.origin is None:
            return True
        own = Path(ours.origin).parent / name / "__init__.py"
        return os.path.realpath(found.origin) != os.path.realpath(own)

    def _ask_others(self, name: str) -> "ModuleSpec | None":
        self._asking.add(name)  # other finders may ask this one in turn
        try:
            finders = [each for each in sys.meta_path if hasattr(each, "find_spec")]
            return next(filter(None, (each.find_spec(name, None) for each in finders)), None)
        finally:
            self._asking.discard(name)


def install() -> None:
    """Add the finder, once. It comes first, because a checkout has folders of these names."""
    if not any(type(each).__name__ == OldPackageFinder.__name__ for each in sys.meta_path):
        finder: Any = OldPackageFinder()
        sys.meta_path.insert(0, finder)
