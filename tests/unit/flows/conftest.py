"""One finished experiment for all tests that only read, and copies of it for those that change something."""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from tests.support.commands.inline import own_environment, run_inline

if TYPE_CHECKING:
    from streamlit.testing.v1 import AppTest

PAGES = ("experiments", "live", "network", "ledger", "compare", "benchmarks", "advice")
Show = Callable[[str, Path], "AppTest"]
"""Shows a page of the dashboard for a workspace."""
REPLICATES = 4
SIMULATION = ("simulation.nodes=12", "simulation.steps=30", "ledger.detail=all")
NO_ALERTS = "alerts={cpu_percent: 100, stalled_seconds: 3600, response_seconds: 3600}"
"""A busy machine must not add issues to the finished experiments."""
SWEEP = (
    "experiment.name=sweep",
    f"experiment.replicates={REPLICATES}",
    *SIMULATION,
    "topology=small_world",
    "dissemination=push_pull",
    "adversary=poisoner",
    "+points.few=['adversary.share=0.1','consensus.vote_deadline=3']",
    "+points.many=['adversary.share=0.4','consensus.vote_deadline=3']",
    "+points.few_late=['adversary.share=0.1','consensus.vote_deadline=6']",
    "+points.many_late=['adversary.share=0.4','consensus.vote_deadline=6']",
)


@pytest.fixture(autouse=True)
def _environment() -> Iterator[None]:
    with own_environment():
        yield


@pytest.fixture(scope="session")
def finished(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a workspace with the experiments `sweep` and `other`, of another seed. Only read it."""
    workspace = tmp_path_factory.mktemp("finished") / "workspace"
    run_inline(workspace, *SWEEP, NO_ALERTS, "output.tables=true", "validation.mode=strict")
    other = ("experiment.name=other", SWEEP[1], "experiment.seed=2")
    run_inline(workspace, *other, *SIMULATION, NO_ALERTS)
    return workspace


@pytest.fixture
def copied(finished: Path, tmp_path: Path) -> Path:
    """Return a copy of the finished workspace that the test may change."""
    return Path(shutil.copytree(finished, tmp_path / "copied"))


@pytest.fixture
def show(monkeypatch: pytest.MonkeyPatch) -> Show:
    """Return a function from a page and a workspace to the page as it is shown."""
    from streamlit.testing.v1 import AppTest

    # Each page would search all installed packages for components. The dashboard uses none.
    scan = "streamlit.components.v2.manifest_scanner.scan_component_manifests"
    monkeypatch.setattr(scan, list)

    def run(page: str, workspace: Path) -> AppTest:
        monkeypatch.setenv("QUORUMLAB_WORKSPACE", str(workspace))
        script = f"from quorumlab.dashboard import page_{page}\npage_{page}.show()\n"
        return AppTest.from_string(script, default_timeout=60).run()

    return run
