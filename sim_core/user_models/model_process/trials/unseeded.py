"""Run the script of a run, and name the lines that make or reset a generator without a seed.

`random.seed(None)` and `RandomState(None)` take their seed from the operating system, so no seed of ours
can decide such a run. The check of the seed starts this file in place of the script, and only after it
has found that two runs differ (`user_models/trials/check.py`). It replaces the functions and classes of
`WATCHED` before the model is imported, and so sees the real arguments of each call.

This file is run as a program, and imports nothing of its package.
"""

from __future__ import annotations

import functools
import importlib
import importlib.util
import json
import os
import runpy
import sys
from pathlib import Path
from typing import Any

WATCHED = {
    "random": ("seed", "Random"),
    "numpy.random": ("seed", "default_rng", "RandomState", "SeedSequence", "PCG64", "MT19937", "Philox", "SFC64"),
}  # fmt: skip


def main(script: str, top: str) -> None:
    """Print a line for each call without a seed that comes from a file in the folder `top`."""
    told: set[tuple[str, int]] = set()

    def note(name: str, arguments: tuple[Any, ...], keywords: dict[str, Any]) -> None:
        caller = sys._getframe(2)  # noqa: SLF001
        file = str(start / caller.f_code.co_filename)
        is_own = (
            file.startswith(top + os.sep) and file.endswith(".py") and "site-packages" not in file
        )
        place = (file, caller.f_lineno)
        is_unseeded = all(each is None for each in (*arguments, *keywords.values()))
        if is_own and file != script and is_unseeded and place not in told:
            told.add(place)
            line = f"{os.path.relpath(file, start)}:{caller.f_lineno}"
            os.write(output, f"\nwithout a seed: {json.dumps({line: name})}\n".encode())

    start = Path.cwd()
    output = os.dup(1)  # the script may capture what the model prints
    for name, members in WATCHED.items():
        if importlib.util.find_spec(name.partition(".")[0]) is not None:
            module = importlib.import_module(name)
            for member in members:
                setattr(module, member, _watched(getattr(module, member), f"{name}.{member}", note))
    sys.argv = [script]
    runpy.run_path(script, run_name="__main__")


def _watched(original: Any, name: str, note: Any) -> Any:
    if not isinstance(original, type):

        @functools.wraps(original)
        def function(*arguments: Any, **keywords: Any) -> Any:
            note(name, arguments, keywords)
            return original(*arguments, **keywords)

        return function

    class StandIn(type(original)):  # type: ignore[misc]
        """Makes and recognises objects of the original class. Subclasses behave as usual."""

        def __call__(cls, *arguments: Any, **keywords: Any) -> Any:
            if cls is not stand_in:
                return super().__call__(*arguments, **keywords)
            note(name, arguments, keywords)
            return original(*arguments, **keywords)

        def __instancecheck__(cls, value: Any) -> bool:
            return isinstance(value, original) if cls is stand_in else cls in type(value).__mro__

    stand_in = StandIn(original.__name__, (original,), {})
    return stand_in


if __name__ == "__main__":
    sys.path[0] = str(Path(sys.argv[1]).parent)
    main(*sys.argv[1:])
