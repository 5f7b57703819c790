"""One small run for every choice of every group, and its result in `baseline.yaml`.

After a change that is meant to alter results, refresh the file and look at the difference:

    python -m tests.support.network.choices
"""

from __future__ import annotations

import hashlib
import os
import tempfile
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import yaml

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.config.files.search_path import CONF
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.runs.simulate import RunSpec, Segment, simulate
from tests.support.network.cases import merged
from tests.support.network.real_data import FOLDER

Groups = dict[str, Any]
BASELINE = Path(__file__).with_name("baseline.yaml")
GROUPS = ("traffic", "detector", "topology", "dissemination", "consensus", "adversary")
NEEDS_DATA = ("traffic=nsl_kdd", "traffic=smtp", "traffic=nab")
METRICS = ("f1", "auroc", "detection_delay_steps", "true_confirmations", "messages_sent")
SMALL: Groups = {
    "simulation": {"nodes": 70, "flows_per_node": 8, "steps": 12},
    "churn": {"crash_rate": 0.05},
}
DDOS = {"family": "ddos", "start": 2, "duration": 20, "flow_share": 0.6}
WORM = {"family": "worm", "start": 3, "duration": 9, "flow_share": 0.6, "spread": "worm"}
ATTACKS: Groups = {
    "traffic": {"warmup_flows": 64, "campaigns": [DDOS, WORM | {"transmission": 0.1}]}
}
DISAGREEMENT: Groups = {
    "voting": {"mode": "competence", "competence": 0.6},
    "signature": {"match_radius": 0.5},
}
"""Consensus rules differ only where voters disagree."""


def write_table(folder: Path) -> Groups:
    """Write a small labelled table; return the settings that replay it."""
    rng = np.random.default_rng(1)
    rows = [
        f"{a:.4f},{b:.4f},{'benign' if k % 4 else 'scan'}"
        for k, (a, b) in enumerate(rng.normal(size=(400, 2)))
    ]
    path = folder / "table.csv"
    path.write_text("a,b,kind\n" + "\n".join(rows) + "\n")
    return {"traffic": {"path": str(path), "columns": {"label": "kind"}}}


def write_edges(folder: Path) -> Groups:
    """Write a ring with chords; return the settings that read it."""
    path = folder / "edges.txt"
    path.write_text("".join(f"{i} {(i + k) % 70}\n" for i in range(70) for k in (1, 9)))
    return {"topology": {"path": str(path)}, "dissemination": {"kind": "push"}}


OWN_SETTINGS: dict[str, Callable[[Path], Groups]] = {
    "traffic=table": write_table,
    "topology=edge_list": write_edges,
    "traffic=nab": lambda _: {"simulation": {"flows_per_node": 2}},
    "adversary=sybil": lambda _: {"adversary": {"join_step": 5}},
}


def all_choices() -> list[str]:
    """Return `group=choice` for each configuration file of a group."""
    return [f"{g}={path.stem}" for g in GROUPS for path in sorted((CONF / g).glob("*.yaml"))]


@cache
def defaults() -> Groups:
    """Return the configuration of a model without any override."""
    config, _ = compose_experiment([])
    return config.model_part().model_dump()


def spec_of(choice: str, folder: Path) -> RunSpec:
    """Return the run of a choice; its key depends on nothing but the choice's name."""
    group, kind = choice.split("=")
    groups = merged(defaults(), SMALL)
    groups[group] = yaml.safe_load((CONF / group / f"{kind}.yaml").read_text())
    if group != "traffic" or kind == "synthetic":
        groups = merged(groups, ATTACKS)
    if group == "topology":
        groups["dissemination"] = {"kind": "push_pull"}
    if group == "consensus":
        groups = merged(groups, DISAGREEMENT)
    groups = merged(groups, OWN_SETTINGS.get(choice, lambda _: {})(folder))
    key = hashlib.sha256(choice.encode()).hexdigest()
    config = NetworkConfig.model_validate(groups)
    return RunSpec(key, config, seed=3, replicate=0, checkpoint_every=4)


def result_of(segments: list[Segment]) -> dict[str, Any]:
    """Return the ledger head of a run and its main metrics, to 6 digits."""
    metrics = segments[-1].metrics
    assert metrics is not None
    found = {name: metrics[name] for name in METRICS}
    return {
        "head": segments[-1].head.hex(),
        **{name: None if v is None else float(f"{v:.6g}") for name, v in found.items()},
    }


def write_baseline() -> None:
    """Run every choice and write `baseline.yaml`."""
    os.environ["QUORUMLAB_DATA"] = str(FOLDER)
    with tempfile.TemporaryDirectory() as folder:
        results = {c: result_of(list(simulate(spec_of(c, Path(folder))))) for c in all_choices()}
    BASELINE.write_text(
        "# Written by `python -m tests.support.network.choices`: the result of one small run per choice.\n"
        + yaml.safe_dump(results, sort_keys=False)
    )


if __name__ == "__main__":
    write_baseline()
