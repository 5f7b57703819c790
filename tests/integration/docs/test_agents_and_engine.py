"""The study of docs/built-in/plugins.md gives the same answer on both forms of the model."""

import re

import pandas as pd
import pytest
from scipy import stats

from tests.support.commands.inline import call
from tests.support.commands.projects import write
from tests.support.docs.pages import ROOT, blocks_of

PAGE = ROOT / "docs" / "built-in" / "plugins.md"
SERVICES_OFF = "orchestrator=none tracking=off validation=off output.plots=false"


@pytest.mark.nightly
def test_agents_and_engine_agree_as_the_page_says(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({block.file: block.text for block in blocks_of(PAGE) if block.file})
    runs = {}
    for name in ("agents", "engine"):
        done = call("run", f"+study={name}", *SERVICES_OFF.split())
        assert done.code == 0, done.err
        runs[name] = pd.read_parquet(f"workspace/experiments/{name}/runs.parquet").set_index(
            "label"
        )
    for size in (3, 9, 25):
        (row,) = re.findall(rf"^\| {size} \|.*", PAGE.read_text("utf-8"), re.MULTILINE)
        stated = iter(re.findall(r"([\d.]+) ± ([\d.]+)", row))
        for outcome in ("detected", "blocked"):
            both = [each.loc[f"voters_committee-{size}", outcome] for each in runs.values()]
            assert stats.ttest_ind(*both, equal_var=False).pvalue > 0.05
            for values in both:
                width = values.sem() * stats.t.ppf(0.975, len(values) - 1)
                assert (f"{values.mean():.1f}", f"{width:.1f}") == next(stated)
