"""Every study runs, and gives each figure of its page for the points and the metric that it names."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from pathlib import Path

import pandas as pd
import pytest
from scipy import stats

from tests.support.commands.inline import call
from tests.support.commands.program import Program
from tests.support.docs.pages import ROOT, text_of
from tests.support.network.real_data import data_set

pytestmark = pytest.mark.timeout(3_600)
PAGE = text_of(ROOT / "docs" / "built-in" / "studies.md")
STUDIES = sorted(path.stem for path in (ROOT / "conf" / "study").glob("*.yaml"))
FIGURE = re.compile(
    r"(?P<mean>[-+]?\d[\d,.]*(?= ±)|\b0\.\d{3})(?: ± (?P<width>[\d,.]*\d))?"
    r"(?:[^±()]{0,30}\(?p (?P<sign>[<=]) (?P<p>\.\d+))?"
)
BLOCKED = "benign_blocked_share"


@dataclass(frozen=True)
class Meaning:
    """A figure is the mean of a metric at a point, or its paired difference from a baseline."""

    metric: str
    point: str
    baseline: str | None = None
    is_difference: bool = True
    """False if only the p-value refers to the baseline."""


MEANINGS = {
    "quorum": [
        Meaning(BLOCKED, "colluders-0.65", "colluders-0.51"),
        Meaning("detected_share", "colluders-0.65", "colluders-0.51"),
        Meaning(BLOCKED, "colluders-0.51"),
        Meaning(BLOCKED, "colluders-0.70"),
    ],
    "breaking_point": [
        Meaning(BLOCKED, "majority-0.3", "majority-0"),
        Meaning(BLOCKED, "weighted-0.4", "majority-0.4"),
    ],
    "committee": [
        Meaning(BLOCKED, "colluders-5", "honest-5"),
        Meaning(BLOCKED, "colluders-50", "honest-50"),
        Meaning(BLOCKED, "honest-5", "honest-50"),
        Meaning("messages_sent", "honest-5", "honest-50"),
    ],
    "gossip_cost": [
        Meaning("detection_delay_steps", "random-push_pull", "ledger"),
        Meaning("messages_sent", "random-push_pull", "ledger"),
    ],
    "non_iid": [Meaning("f1", "ledger-0.05"), Meaning("f1", "none-0.05")],
    "cooperation": [
        Meaning("f1", "none-1"),
        Meaning("f1", "ledger-1", "none-1", is_difference=False),
        Meaning("f1", "ledger-3", "none-3"),
    ],
    "nsl_kdd_detectors": [
        Meaning("auroc", "ecod"),
        *(Meaning("f1", point) for point in ("ecod", "cusum")),
        *(Meaning(m, point) for m in ("auroc", "recall") for point in ("mahalanobis", "hbos")),
    ],
}
"""By study, in the order of its section."""


def like(stated: str, value: float) -> str:
    """Return a value with as many decimals as a stated one, and its kind of sign."""
    return f"{value:{'+' * stated.startswith('+')},.{len(stated.partition('.')[2])}f}"


def adjusted_p(folder: Path, meaning: Meaning) -> float:
    """Return the p-value that `compare` gives against the figure's baseline."""
    file = folder / "against.json"
    options = (f"--baseline={meaning.baseline}", f"--workspace={folder.parents[1]}")
    done = call("compare", folder.name, *options, f"--json={file}")
    assert done.code == 0, done.err
    rows = json.loads(file.read_text())["comparisons"]
    (row,) = [r for r in rows if (r["point"], r["metric"]) == (meaning.point, meaning.metric)]
    return float(row["p_holm"])


def expect_figures(name: str, folder: Path) -> None:
    runs = pd.read_parquet(folder / "runs.parquet").set_index(["label", "replicate"])
    section = "".join(part for part in PAGE.split("\n## ") if f"`+study={name}`" in part)
    for figure, meaning in zip(FIGURE.finditer(section), MEANINGS[name], strict=True):
        values = runs.loc[meaning.point, meaning.metric]
        if meaning.baseline and meaning.is_difference:
            values = values - runs.loc[meaning.baseline, meaning.metric]
        assert like(figure["mean"], values.mean()) == figure["mean"], meaning
        if figure["width"]:
            width = values.sem() * stats.t.ppf(0.975, values.count() - 1)
            assert like(figure["width"], width) == figure["width"], meaning
        if figure["p"]:
            p = adjusted_p(folder, meaning)
            if figure["sign"] == "<":
                assert p < float(figure["p"]), meaning
            else:
                assert like(figure["p"], p) == f"0{figure['p']}", meaning


@pytest.mark.parametrize("name", STUDIES)
def test_study_gives_its_figures(name: str, program: Program) -> None:
    for data in ("nsl_kdd", "smtp"):
        if name.startswith(data):
            program.environment["QUORUMLAB_DATA"] = str(data_set(data).parent)
    done = program.run("run", f"+study={name}", timeout=3_000)
    assert done.returncode == 0, done.stderr
    (table,) = program.workspace.glob("experiments/*/runs.parquet")
    if name in MEANINGS:
        expect_figures(name, table.parent)


def test_every_figure_of_the_page_has_a_meaning() -> None:
    assert len(FIGURE.findall(PAGE)) == sum(map(len, MEANINGS.values()))
