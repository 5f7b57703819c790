"""Every study runs, and gives each figure of its page for the points and the metric that it names.

With QUORUMLAB_SCREENSHOTS=1, its picture replaces the one in the manual.
"""

from __future__ import annotations

import os
import re
import shutil
from dataclasses import dataclass
from pathlib import Path

import pandas as pd
import pytest
from scipy import stats

from tests.support.commands.program import Program
from tests.support.docs.pages import ROOT, text_of
from tests.support.network.real_data import data_set

pytestmark = pytest.mark.timeout(3_600)
PAGE = text_of(ROOT / "docs" / "built-in" / "studies.md")
STUDIES = sorted(path.stem for path in (ROOT / "conf" / "study").glob("*.yaml"))
FIGURE = re.compile(r"(?P<mean>[-+]?\d[\d,.]*(?= ±)|\b0\.\d{3})(?: ± (?P<width>[\d,.]*\d))?")
BLOCKED = "blocked_percent"
MISSED = "missed_percent"


@dataclass(frozen=True)
class Meaning:
    """A figure is the mean of a metric at a point, or its paired difference from a baseline."""

    metric: str
    point: str
    baseline: str | None = None


MEANINGS = {
    "quorum": [Meaning(m, f"colluders-{q}") for m in (BLOCKED, MISSED) for q in (0.51, 0.65)],
    "breaking_point": [Meaning(BLOCKED, "majority-0.3"), Meaning(MISSED, "supermajority-0.35")],
    "committee": [
        *(Meaning(BLOCKED, f"colluders-{size}") for size in (5, 25, 50)),
        Meaning(BLOCKED, "honest-5"),
    ],
    "gossip_cost": [Meaning("messages_per_node", x) for x in ("random-push_pull", "ledger")],
    "non_iid": [
        Meaning(BLOCKED, "ledger-0.05"),
        *(Meaning("f1_percent", point) for point in ("ledger-0.05", "none-0.05")),
    ],
    "cooperation": [Meaning("f1_percent", f"ledger-{x}", f"none-{x}") for x in (1, 3)],
    "nsl_kdd_detectors": [
        *(Meaning(metric, "ecod") for metric in ("auroc", "f1")),
        *(Meaning(m, point) for m in ("auroc", "f1") for point in ("mahalanobis", "hbos")),
    ],
    "smtp_detectors": [Meaning("auroc", "isolation_forest"), Meaning("f1", "ecod")],
    "nsl_kdd": [Meaning(m, "ledger-ecod", "none-ecod") for m in ("detected_percent", BLOCKED)],
}
"""By study, in the order of its section."""


def like(stated: str, value: float) -> str:
    """Return a value with as many decimals as a stated one, and its kind of sign."""
    return f"{value:{'+' * stated.startswith('+')},.{len(stated.partition('.')[2])}f}"


def expect_figures(name: str, folder: Path) -> None:
    runs = pd.read_parquet(folder / "runs.parquet").set_index(["label", "replicate"])
    section = "".join(part for part in re.split("\n##+ ", PAGE) if f"`+study={name}`" in part)
    for figure, meaning in zip(FIGURE.finditer(section), MEANINGS[name], strict=True):
        values = runs.loc[meaning.point, meaning.metric]
        if meaning.baseline:
            values = values - runs.loc[meaning.baseline, meaning.metric]
        assert like(figure["mean"], values.mean()) == figure["mean"], meaning
        if figure["width"]:
            width = values.sem() * stats.t.ppf(0.975, values.count() - 1)
            assert like(figure["width"], width) == figure["width"], meaning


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
    (picture,) = table.parent.glob("plots/*.svg")
    if os.environ.get("QUORUMLAB_SCREENSHOTS"):
        shutil.copy(picture, ROOT / "docs" / "images" / "studies" / f"{name}.svg")
    assert f"(../images/studies/{name}.svg)" in PAGE


def test_every_figure_of_the_page_has_a_meaning() -> None:
    assert len(FIGURE.findall(PAGE)) == sum(map(len, MEANINGS.values()))
