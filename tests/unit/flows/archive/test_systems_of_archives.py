"""`reproduce` names both systems if they may explain why numbers differ."""

import platform
from types import SimpleNamespace

import pytest
from rich.console import Console

from quorumlab.flows.archive.container import Manifest
from quorumlab.flows.archive.reproducing import _print_conclusion
from quorumlab.sim_core.runs.same_run import Agreement


@pytest.mark.parametrize(
    ("system", "agreement", "is_named"),
    [
        ("Plan9", Agreement.DIFFERENT, True),
        ("Plan9", min(Agreement), False),
        (platform.system(), Agreement.DIFFERENT, False),
        (None, Agreement.DIFFERENT, False),
    ],
)
def test_systems_are_named_only_if_they_and_the_numbers_differ(system, agreement, is_named):
    manifest = Manifest(format=1, quorumlab="0.8.0", created="", experiments=["e"], system=system)
    repetition = SimpleNamespace(runs=[(agreement, None, None)], libraries=[])
    console = Console(record=True, width=300)
    _print_conclusion([repetition], manifest, console, may_install=False)
    assert (
        f"systems that differ: {system} -> {platform.system()}" in console.export_text()
    ) == is_named
