"""Every study runs, and gives the means and differences that its page reports."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import combinations

import pandas as pd
import pytest
from scipy import stats

from tests.pages import ROOT, text_of
from tests.program import Program

pytestmark = pytest.mark.timeout(3_600)
PAGE = text_of(ROOT / "docs" / "explanation" / "studies.md")
STUDIES = sorted(path.stem for path in (ROOT / "conf" / "study").glob("*.yaml"))


def intervals(runs: pd.DataFrame) -> Iterator[tuple[float, float]]:
    """Yield the absolute mean and 95 % half width of each point and of each paired difference."""
    table = runs.set_index("replicate")
    for metric in table.select_dtypes("number"):
        points = [values for _, values in table.groupby("label")[metric]]
        for values in [*points, *(a - b for a, b in combinations(points, 2))]:
            yield abs(values.mean()), values.sem() * stats.t.ppf(0.975, values.count() - 1)


@pytest.mark.parametrize("name", STUDIES)
def test_study_gives_its_figures(
    name: str, program: Program, request: pytest.FixtureRequest
) -> None:
    if name.startswith(("nsl_kdd", "smtp")):
        program.environment["QUORUMLAB_DATA"] = str(request.getfixturevalue("data_folder"))
    done = program.run("run", f"+study={name}", timeout=3_000)
    assert done.returncode == 0, done.stderr
    (table,) = program.workspace.glob("experiments/*/runs.parquet")
    found = {
        f"{m:,.{n}f} ± {w:,.{n}f}" for m, w in intervals(pd.read_parquet(table)) for n in range(4)
    }
    section = "".join(part for part in PAGE.split("\n## ") if f"`+study={name}`" in part)
    assert set(re.findall(r"[\d,.]+ ± [\d,.]*\d", section)) - found == set()
