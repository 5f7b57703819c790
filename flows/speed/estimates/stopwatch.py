"""Time a trial, and tell Numba's compiling from the rest."""

from __future__ import annotations

import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any


class Stopwatch:
    """Starts when it is made. A function is compiled at its first call, which may be in any step."""

    def __init__(self) -> None:
        self._began = time.monotonic()
        self._compiling: Any = None

    def seconds(self) -> float:
        """Return the time so far, without compiling."""
        return time.monotonic() - self._began - self.compile_seconds()

    def compile_seconds(self) -> float:
        """Return the time spent on compiling so far."""
        has_compiled = self._compiling is not None and self._compiling.done
        return float(self._compiling.duration) if has_compiled else 0.0

    @contextmanager
    def without_compiling(self) -> Iterator[None]:
        """Leave out the time that Numba spends on compiling in this process during the block."""
        if "numba" not in sys.modules:  # the model does without it, and the import is slow
            yield
            return
        from numba.core import event

        self._compiling = event.TimingListener()  # type: ignore[no-untyped-call]
        with event.install_listener("numba:compiler_lock", self._compiling):
            yield
