"""Plug-ins come from installed packages alone, and broken ones are refused when they are named."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.sim_core.built_in.engine.plugins import load, offers
from quorumlab.sim_core.errors import ConfigurationError

DETECTOR = """
from typing import Literal
from quorumlab.sim_core.built_in.engine.settings import DetectorBase
from quorumlab.sim_core.schema import Frozen
from quorumlab.sim_core.built_in.engine.detectors.base import Detector
from quorumlab.sim_core.built_in.engine.plugins import Plugin
class Config(DetectorBase):
    kind: Literal["own"] = "own"
class Scores(Detector):
    def __init__(self, config, streams): ...
    def init(self, n_nodes, warmup, *, first=0): ...
    def score(self, state, x, rows=None): ...
    def learn(self, state, x, mask): ...
PLUGIN = Plugin(config=Config, make=Scores)
"""
BROKEN = {
    "no_such_library": "import no_such_library",
    "is a str": "PLUGIN = 'text'",
    "DetectorBase": DETECTOR.replace("(DetectorBase)", "(Frozen)"),
    'Literal\\["own"\\]': DETECTOR.replace('"own"', '"another"'),
    "lacks learn": DETECTOR.replace("learn", "forget"),
}
"""Modules of packages, by the reason for which they are refused."""


@pytest.fixture
def install(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[..., None]]:
    """Return a function that installs a package of one module, which offers the detector `own`."""

    def write(package: str, source: str) -> None:
        (tmp_path / f"{package}.py").write_text(source)
        info = tmp_path / f"{package}-1.0.dist-info"
        info.mkdir()
        (info / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {package}\nVersion: 1.0\n")
        (info / "entry_points.txt").write_text(f"[quorumlab.detectors]\nown = {package}:PLUGIN\n")

    monkeypatch.syspath_prepend(tmp_path)
    offers.cache_clear()
    load.cache_clear()
    yield write
    offers.cache_clear()
    load.cache_clear()


@pytest.mark.parametrize("reason", BROKEN)
def test_broken_plugin_is_refused_with_its_package_and_the_reason(
    reason: str, install: Callable[..., None]
):
    package = f"broken_{list(BROKEN).index(reason)}"
    install(package, BROKEN[reason])
    with pytest.raises(ConfigurationError, match=f"{package}.*{reason}"):
        compose_experiment(["detector=own"])


def test_kind_that_two_packages_offer_is_refused(install: Callable[..., None]):
    install("first", DETECTOR)
    install("second", DETECTOR)
    with pytest.raises(ConfigurationError, match="first and second"):
        compose_experiment(["detector=own"])


@pytest.mark.parametrize(
    "override",
    [
        "detector=quorumlab_example.detector:PLUGIN",
        "detector=./detector.py",
        "detector.kind=quorumlab_example.detector",
        "detector={kind: os, make: system}",
        "+quorumlab.detectors={distance: 'os:system'}",
    ],
)
def test_a_configuration_names_kinds_and_never_code(override: str):
    with pytest.raises(ConfigurationError):
        compose_experiment([override])
