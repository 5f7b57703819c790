"""`quorumlab benchmark` measures whole programs."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from quorumlab.flows.speed.benchmarks.samples import measure_program
from quorumlab.sim_core.errors import QuorumlabError


def test_driver_is_measured_without_its_children(tmp_path: Path) -> None:
    child = "import time\nheld = b'x' * 200 * 2**20\nwhile time.process_time() < 1: pass"
    driver = (
        "import subprocess, sys, time\n"
        "held = b'x' * 50 * 2**20\n"
        f"subprocess.run([sys.executable, '-c', {child!r}], check=True)\n"
        "open('used', 'w').write(str(time.process_time()).ljust(2_000_000))"
    )
    found = measure_program([sys.executable, "-c", driver], tmp_path)
    assert 50 < found.peak_rss_mb < 200
    assert found.driver_seconds == pytest.approx(float((tmp_path / "used").read_text()), abs=0.5)
    assert found.disk_mb == 2
    with pytest.raises(QuorumlabError, match="failed:\nno luck"):
        measure_program([sys.executable, "-c", "raise SystemExit('no luck')"], tmp_path)
