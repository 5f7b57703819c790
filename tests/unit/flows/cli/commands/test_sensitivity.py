"""The command `sensitivity` on small experiments: which factors matter, and what it refuses."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from tests.support.commands.inline import call, run_inline

SMALL = ("simulation={nodes: 8, flows_per_node: 10, steps: 20}", "experiment.replicates=2")
FACTORS = (
    "design.factors={simulation.nodes: {low: 4, high: 12, integer: true}, "
    "signature.cooldown_steps: {low: 2, high: 10, integer: true}}"
)
SALTELLI = ("experiment.name=indices", "design=saltelli", FACTORS)


@pytest.fixture(scope="module")
def workspace(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a workspace with a saltelli, a morris and an ordinary experiment."""
    folder = tmp_path_factory.mktemp("designs")
    run_inline(folder, *SMALL, *SALTELLI, "design.samples=8", "experiment.replicates=6")
    morris = ("experiment.name=effects", "design=morris", "design.samples=3", FACTORS)
    run_inline(folder, *SMALL, *morris)
    run_inline(folder, *SMALL, "experiment.name=ordinary")
    return folder


def analysed(folder: Path, name: str, *argv: str) -> Any:
    done = call("sensitivity", name, *argv, "--json", "--workspace", str(folder))
    assert done.code == 0, done.err
    return json.loads(done.out)


def factors_of(found: Any) -> tuple[Any, Any]:
    """Return what was found for the number of nodes and for the cooldown."""
    factors = {f["factor"]: f for f in found["metrics"]["messages_sent"]["factors"]}
    return factors["simulation.nodes"], factors["signature.cooldown_steps"]


def test_indices_name_the_factor_that_matters(workspace: Path) -> None:
    found = analysed(workspace, "indices", "-m", "messages_sent")
    assert (found["samples"], found["replicates"]) == (8, 6)
    nodes, cooldown = factors_of(found)
    assert nodes["total"]["value"] > cooldown["total"]["value"]
    assert nodes["total"]["low"] <= nodes["total"]["value"] <= nodes["total"]["high"]
    parts = found["metrics"]["messages_sent"]["variance"]
    assert parts["parameters"]["value"] + parts["seeds"]["value"] == pytest.approx(1)


def test_effects_name_the_factor_that_matters(workspace: Path) -> None:
    nodes, cooldown = factors_of(analysed(workspace, "effects", "-m", "messages_sent"))
    assert nodes["mu"]["value"] > 0, "larger networks send more"
    assert nodes["mu_star"]["value"] > cooldown["mu_star"]["value"]


def test_figures_are_whole_in_a_narrow_terminal(workspace: Path) -> None:
    argv = ("sensitivity", "effects", "--workspace", str(workspace))
    shown = call(*argv, columns=80).out
    assert "signature.cooldown_steps" in shown
    assert "…" not in shown


def test_constant_and_undefined_metrics_are_left_out_unless_asked_for(workspace: Path) -> None:
    found = analysed(workspace, "indices")
    assert "messages_sent" in found["metrics"]
    assert found["left_out"]


@pytest.mark.parametrize(
    ("name", "metric", "named"),
    [
        ("indices", "f2", "f1"),
        ("indices", "infected_share", "infected_share"),
        ("ordinary", "f1", "design=none"),
        ("unknown", "f1", "unknown"),
    ],
)
def test_question_without_an_answer_is_refused(
    workspace: Path, name: str, metric: str, named: str
) -> None:
    done = call("sensitivity", name, "-m", metric, "--workspace", str(workspace))
    assert done.code == 2
    assert named in done.err
