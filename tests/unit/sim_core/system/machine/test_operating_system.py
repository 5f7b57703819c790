"""Figures that macOS gives in other ways than Linux."""

from __future__ import annotations

import os
import resource
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from quorumlab.sim_core.system.machine.operating_system import peak_rss_mb, usable_processors


@pytest.mark.parametrize(("system", "maxrss"), [("linux", 51_200), ("darwin", 52_428_800)])
def test_peak_memory_is_in_mebibytes(system: str, maxrss: int, tmp_path: Path) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(
            "quorumlab.sim_core.system.machine.operating_system.STATUS", tmp_path / "none"
        )
        patch.setattr(sys, "platform", system)
        patch.setattr(resource, "getrusage", lambda _: SimpleNamespace(ru_maxrss=maxrss))
        assert peak_rss_mb() == 50


def test_without_affinity_all_processors_are_usable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(os, "sched_getaffinity", raising=False)
    monkeypatch.setattr(os, "cpu_count", lambda: 10)
    assert usable_processors(tmp_path / "none") == 10
