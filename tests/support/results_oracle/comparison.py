"""Run a case, and yield how quorumlab's results differ from those by hand."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import chdir
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pandas as pd

import quorumlab
from tests.support.commands.inline import QUICK, call, own_environment
from tests.support.results_oracle.cases import Case
from tests.support.results_oracle.stepped import Stepped

SETTINGS = [f"{key}={value}" for key, value in (QUICK | {"output.tables": "true"}).items()]
RUN = ["parameters.size", "model_seed"]


class Difference(NamedTuple):
    rule: str
    detail: str


def differences(case: Case, folder: Path) -> list[Difference]:
    with chdir(folder), own_environment():
        Path("model.py").write_text(case.source)
        experiments = {"few": (case.sizes[:2], case.seeds[:2]), "all": (case.sizes, case.seeds)}
        for name, (sizes, seeds) in experiments.items():
            if error := _run(case, name, sizes[:: -1 if name == "all" else 1], seeds):
                return [Difference("the experiment fails", f"{name}: {error}")]
        return [
            *(each for text in case.kind.questions for each in _of_question(case, text)),
            *_of_refusals(case),
            *_of_arrays(case),
            *_of_steps(case),
            *_of_names(case),
            *_of_spreadsheet(),
        ]


def _run(case: Case, name: str, sizes: Sequence[int], seeds: Sequence[int]) -> str:
    sweep = [f"parameters.size={','.join(map(str, sizes))}", f"experiment.seeds={list(seeds)}"]
    done = call(
        "run", "-m", *case.words, *sweep, *SETTINGS, "check_seed=false", f"experiment.name={name}"
    )
    return done.err.strip()[-300:] if done.code else ""


def _unequal(rule: str, name: str, found: pd.Series, expected: pd.Series) -> Iterator[Difference]:
    both = pd.DataFrame({"found": found, "expected": expected}, dtype=float)
    wrong = both[~np.isclose(both["found"], both["expected"], rtol=1e-9, equal_nan=True)]
    for place, (got, right) in wrong.head(1).iterrows():
        yield Difference(rule, f"{name} at {place} is {got:g}, and not {right:g}")


def _of_question(case: Case, text: str) -> Iterator[Difference]:
    try:
        results = quorumlab.load("all", metrics=[text])
    except quorumlab.UserError as error:
        yield Difference("a name is refused", f"{text}: {error}")
        return
    runs = results.runs.set_index(RUN)
    if text not in runs:
        yield Difference("a name has no column", text)
        return
    answer = case.kind.questions[text]
    expected = pd.Series([float(answer(case.by_hand(*run))) for run in runs.index], runs.index)
    yield from _unequal("a run's value", text, runs[text], expected)
    skips_missing = text.startswith("observed(")
    means = runs[text].astype(float).groupby(level=0).mean(skipna=skips_missing)
    yield from _unequal(
        "a mean covers all runs", text, results.means.set_index("size")[text], means
    )
    try:
        few = quorumlab.load("few", metrics=[text]).runs.set_index(RUN)[text]
    except quorumlab.UserError, KeyError:
        yield Difference("other runs change a name", text)
    else:
        yield from _unequal("other runs change a value", text, runs[text][few.index], few)


def _of_refusals(case: Case) -> Iterator[Difference]:
    for text in getattr(case.kind, "refused", ()):
        if text in quorumlab.load("all").means:
            yield Difference("a name without a meaning has a value", text)


def _of_arrays(case: Case) -> Iterator[Difference]:
    if (expected_of := getattr(case.kind, "array", None)) is None:
        return
    results = quorumlab.load("all")
    try:
        arrays = results.arrays("x").set_index("run_id")["array"]
    except quorumlab.UserError as error:
        yield Difference("an array is refused", str(error))
        return
    for run_id, size, seed in results.runs[["run_id", *RUN]].itertuples(index=False):
        expected = expected_of(case.by_hand(size, seed))
        if run_id not in arrays or not np.array_equal(arrays[run_id], expected, equal_nan=True):
            yield Difference("an array", f"x at {size, seed} is missing or has other values")
            return


def _of_steps(case: Case) -> Iterator[Difference]:
    if not isinstance(case.kind, Stepped):
        return
    results, column = quorumlab.load("all"), case.kind.column
    for run_id, size, seed in results.runs[["run_id", *RUN]].itertuples(index=False):
        steps = results.steps[results.steps["run_id"] == run_id].set_index("step")
        expected = case.by_hand(size, seed)[column]
        found = steps.get(column, pd.Series(dtype=float))
        for difference in _unequal("the steps", f"{column} of {size, seed}", found, expected):
            yield difference
            return


def _of_names(case: Case) -> Iterator[Difference]:
    """Default outcomes, such as `mean(x)` or `length`, are chosen for each experiment, so they may differ."""
    tables = (quorumlab.load(name).runs for name in ("few", "all"))
    few, every = ({c for c in table if not {*"(<"} & {*c}} - {"length"} for table in tables)
    changed = (every - few) | (few - every - {*getattr(case.kind, "row_names", ())})
    if case.kind.has_fixed_names and changed:
        yield Difference("larger runs change the names", ", ".join(sorted(changed)[:5]))


def _of_spreadsheet() -> Iterator[Difference]:
    results = quorumlab.load("all")
    runs = results.runs.set_index(RUN)
    saved = pd.read_csv(results.folder / "results.csv").set_index(["size", "model_seed"])
    for name in results.means.columns.intersection(saved.columns):
        yield from _unequal("results.csv agrees", name, saved[name].rename_axis(RUN), runs[name])
