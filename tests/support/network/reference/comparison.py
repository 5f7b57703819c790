"""Both models run side by side, and what they leave behind is compared after each step."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import numpy as np
from hypothesis import assume

from quorumlab.sim_core.built_in.adapter.mesa_view import NetworkModel
from quorumlab.sim_core.built_in.engine.entries import KINDS
from quorumlab.sim_core.built_in.engine.metrics import summarise
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.model_interface.entries import Entries
from tests.support.network.reference.coverage import events_of_step
from tests.support.network.reference.model import OracleModel
from tests.support.network.reference.records import Ranking, summary
from tests.support.network.reference.settings import Groups

RTOL, ATOL = 1e-4, 1e-5


def compare(groups: Groups, seed: int, folder: Path) -> set[str]:
    """Return what occurred; fail if models differ, discard the example if rounding decides."""
    if groups["topology"]["kind"] == "edge_list":
        groups["topology"]["path"] = write_edges(groups["simulation"]["nodes"], folder)
    config = NetworkConfig.model_validate(groups)
    plain, fast = OracleModel(config, seed), NetworkModel(config, seed=seed)
    events: set[str] = set()
    differences = list(first_differences(plain, fast, events))
    assume(plain.ties.count == 0)
    found = "\n".join(differences)
    assert not differences, f"{found}\nseed {seed}\n{json.dumps(groups)}"
    return events


def write_edges(n_nodes: int, folder: Path) -> str:
    """Return a file with a path and some chords."""
    path = folder / f"{n_nodes}.txt"
    edges = [(i, i + step) for step in (1, 4) for i in range(n_nodes - step)]
    path.write_text("\n".join(f"{a} {b}" for a, b in edges))
    return str(path)


def first_differences(plain: OracleModel, fast: NetworkModel, events: set[str]) -> Iterator[str]:
    """Yield the differences in the first step that has any, or those of the summaries."""
    n_steps = plain.config.simulation.steps
    for _ in range(n_steps):
        plain.step()
        fast.step()
        events.update(events_of_step(plain))
        found = [
            difference
            for kind in KINDS
            for difference in unequal_fields(plain, kind, plain.entries[kind], fast.entries[kind])
        ]
        if found:
            yield from found
            return
    mine = summary(plain)
    (theirs,) = summarise(fast.collect(), fast.traffic.targets, n_steps)
    if mine.keys() != theirs.keys():
        yield f"summary has {theirs.keys() ^ mine.keys()} in one model only"
    slack = 0.0 if plain.has_exact_scores else Ranking(plain.scores).slack
    for name in mine.keys() & theirs.keys():
        atol = ATOL + slack * (name == "auroc")
        one, other = (np.nan if value is None else value for value in (mine[name], theirs[name]))
        if not np.isclose(one, other, rtol=RTOL, atol=atol, equal_nan=True):
            yield f"summary: {name} should be {mine[name]}, is {theirs[name]}"


def unequal_fields(plain: OracleModel, kind: str, mine: Entries, theirs: Entries) -> Iterator[str]:
    """Yield the fields of entries of one kind in which the models differ."""
    where = f"step {plain.now - 1}: {kind}"
    if mine.dtype != theirs.dtype or len(mine) != len(theirs):
        yield f"{where} should be\n{mine}\nis\n{theirs}"
        return
    for name in mine.dtype.names or ():
        same = mine[name] == theirs[name]
        if mine[name].dtype.kind == "f":
            slack = 0.0 if plain.has_exact_scores or name != "auroc" else plain.ranking.slack
            atol = ATOL + slack
            same = np.isclose(mine[name], theirs[name], rtol=RTOL, atol=atol, equal_nan=True)
        if not same.all():
            yield f"{where}: {name} should be\n{mine[name]}\nis\n{theirs[name]}"
