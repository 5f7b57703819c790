"""A model that the engine has never heard of goes the whole way: the random walk of the example package."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path

import pytest

from quorumlab import load
from quorumlab.sim_core.model_interface import registry
from tests.support.commands.inline import call, heads, run_inline, runs_with_work
from tests.support.docs.pages import ROOT
from tests.unit.flows.conftest import PAGES, Show

WALKS = (
    "model=random_walk",
    "experiment.name=walks",
    "experiment.replicates=8",
    "checkpoint.every=7",
)
DRIFTS = ("+points.still=[]", "+points.drifting=['walk.drift=1.5']")


@pytest.fixture(autouse=True)
def _installed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(ROOT / "tests/integration/end_to_end/plugins/example_package")
    model = import_module("quorumlab_example.random_walk").MODEL
    monkeypatch.setitem(registry.loaded, "random_walk", model)


def test_walks_are_run_validated_compared_and_drawn(tmp_path: Path) -> None:
    outcome = run_inline(
        tmp_path, *WALKS, *DRIFTS, "simulation.steps=30", "validation.mode=strict",
        "output.tables=true", "output.plots=true",
    )  # fmt: skip
    assert outcome.state == "finished"
    assert outcome.comparison is not None
    (difference,) = outcome.comparison.verdicts.comparisons
    assert (difference.metric, difference.verdict.name) == ("position", "BETTER")
    folder = tmp_path / "experiments" / "walks"
    assert (folder / "plots" / "over_time.png").is_file()
    assert "position" in (folder / "report.html").read_text("utf-8")
    done = load("walks", workspace=tmp_path)
    ends = done.steps[done.steps["step"] == 29].set_index("run_id")["position"]
    assert dict(ends) == dict(done.runs.set_index("run_id")["position"])
    assert call("verify", "--workspace", str(tmp_path)).code == 0


def test_heads_depend_neither_on_company_nor_on_interruptions(tmp_path: Path) -> None:
    whole = run_inline(tmp_path / "whole", *WALKS, "simulation.steps=30")
    run_inline(tmp_path / "grown", *WALKS, "simulation.steps=11", "experiment.replicates=3")
    grown = run_inline(tmp_path / "grown", *WALKS, "simulation.steps=30")
    assert heads(grown) == heads(whole)
    assert [r.resumed_from_step for r in runs_with_work(grown)] == [11] * 3 + [0] * 5


def test_wrong_settings_are_named(tmp_path: Path) -> None:
    for override in ("walk.drift=much", "+walk.speed=3", "+traffic=synthetic"):
        answer = call("run", *WALKS, override, f"workspace={tmp_path}")
        assert answer.code == 2, answer
        assert override.strip("+").split("=")[0].split(".")[-1] in answer.err


def test_dashboard_shows_walks(tmp_path: Path, show: Show) -> None:
    run_inline(tmp_path, *WALKS, "simulation.steps=5", "output.tables=true")
    for name in PAGES:
        page = show(name, tmp_path)
        assert not page.exception, name
        assert not page.error, name
