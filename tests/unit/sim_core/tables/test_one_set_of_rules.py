"""The tables that models write follow the rules of `compare`, and headings stay as they were saved."""

import pandas as pd
import pytest

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.methods.calibration.data import observed_in
from quorumlab.sim_core.model_process.protocol import Unusable
from quorumlab.sim_core.model_process.reading.report import Report
from quorumlab.sim_core.model_process.reading.tables import csv_columns
from quorumlab.sim_core.settings.calibrate import CalibrateConfig
from quorumlab.sim_core.settings.experiment import TimeConfig
from quorumlab.sim_core.tables.cells import cells_of_frame, cells_of_rows
from quorumlab.sim_core.tables.numbers import numbers_of
from tests.support.commands.inline import call


@pytest.mark.parametrize("days", [("1", "2"), ("2024-01-01", "2024-01-02")])
@pytest.mark.parametrize("end", ["Total,5", "SUM:,5\nMean,2.5", "Gesamt,5\n,"])
def test_totals_are_left_out_and_named(days, end):
    text, report = "day,cases\n{},2\n{},3\n".format(*days) + end, Report()
    assert csv_columns(text, report)["cases"] == [2, 3]
    assert report.warnings[0]["subjects"][0] == end.partition(",")[0]


@pytest.mark.parametrize(
    "text",
    [
        ",day,cost\n0,1,10\n1,2,20\n2,Total,30",
        "day,cost\n1,10\n2,20\nMean,15\nSE,5",
        "day,cost\n1,10\n2,20\nAll,30",
        "day,cost\n1,10\n2,20\nTotal cost,30",
    ],
)
def test_statistic_among_numbered_rows_is_no_value(text):
    assert csv_columns(text, Report())["cost"] == [10, 20]
    rows = [line.split(",") for line in text.splitlines()]
    assert cells_of_rows(rows, []).frame["cost"].tolist() == ["10", "20"]


def test_mean_of_each_point_is_no_run(tmp_path):
    (file := tmp_path / "runs.csv").write_text(
        "policy,seed,cost\na,1,10\na,2,20\na,mean,15\nb,1,13\nb,2,25\nb,mean,19"
    )
    said = call("compare", str(file), columns=1000).out
    assert "p = .156" in said  # scipy.stats.ttest_rel([13, 25], [10, 20])
    assert "skipped as a total" in said


@pytest.mark.parametrize("text", ["cost;1.200\nwait;2,5", "day;w;cost\n1;0,5;950 €\n2;0,5;1.200 €"])
def test_unclear_thousands_are_refused_wherever_they_stand(text):
    with pytest.raises(Unusable, match=r"1\.200"):
        csv_columns(text, Report())


@pytest.mark.parametrize(("cell", "lost"), [('"1,200"', 1), ("#DIV/0!", 1), ("1200", 0), ("", 0)])
def test_column_that_one_cell_spoils_is_named(cell, lost):
    csv_columns(f"day,ward,cost\n1,a,950\n2,a,{cell}", report := Report())
    assert [list(each["subjects"]) for each in report.warnings] == [["cost"]] * lost


def test_row_with_a_name_stays_a_metric():
    regions, summary = "at,n\nnorth,2\nsouth,3\nTotal,5", "what,n\ncount,9\nmean,3\nmax,4"
    assert Report().flatten(csv_columns(regions, Report())) == {"north": 2, "south": 3, "Total": 5}
    assert csv_columns(regions, Report())["n"] == [2, 3]
    assert csv_columns(summary, Report())["n"] == [9, 3, 4]
    assert csv_columns("policy,n,failed\nnone,5,0\nhalf,7,0\nmax,12,0", Report())["n"] == [5, 7, 12]
    assert csv_columns("at,n\nnorth,5\nsouth,7\nMean,6\nTotal,12", Report())["n"] == [5, 7]


@pytest.mark.parametrize(
    ("cells", "numbers"),
    [
        (["950,5", "1200"], [950.5, 1200]),
        (["950,5", "1.200,0"], [950.5, 1200]),
        (["950.5", "1.200"], [950.5, 1.2]),
        (["950,5", "1.200"], None),
        (["950,5", "0.25"], None),
    ],
)
def test_both_readers_give_the_same_decimals_or_refuse(cells, numbers):
    text = "day;cost\n1;{}\n2;{}".format(*cells)
    if numbers is None:
        with pytest.raises(Unusable, match=cells[1]):
            csv_columns(text, Report())
        with pytest.raises(UserError, match=cells[1]):
            numbers_of(pd.Series(cells), None)
    else:
        assert csv_columns(text, Report())["cost"] == numbers
        assert numbers_of(pd.Series(cells), None).tolist() == numbers


@pytest.mark.parametrize(
    "columns",
    [
        {"ill": "infected", "examined": "trials"},
        {"ill": "infected", "examined": "infected_trials"},
        {"examined": "trials"},
    ],
)
def test_trials_may_have_any_heading(columns):
    survey = pd.DataFrame({"day": [1, 2], "examined": [120, 80], "ill": [31, 18]})
    prior = {"share": {"low": 0, "high": 1}}
    settings = CalibrateConfig(data="d", factors=prior, noise="binomial", columns=columns)
    found = observed_in(cells_of_frame(survey), settings, TimeConfig()).observations
    assert [(each.value, each.trials) for each in found] == [(31, 120), (18, 80)]


def test_numbered_columns_are_paired_as_advised(tmp_path):
    (file := tmp_path / "costs.csv").write_text(
        "1,2\n310.5,322.1\n150.2,159.9\n480.7,491.0\n220.4,228.8"
    )
    assert "--seed row" in call("compare", str(file), "--columns", "1,2", columns=1000).out
    assert "+10.0 ± 2.1" in call("compare", str(file), "--columns", "1,2", "--seed", "row").out
