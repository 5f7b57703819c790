"""Observations that cannot be fitted are refused, with the row or the setting to change."""

import re

import pytest

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.methods.calibration.data import observed_in
from quorumlab.sim_core.settings.calibrate import CalibrateConfig
from quorumlab.sim_core.settings.experiment import TimeConfig
from quorumlab.sim_core.tables.formats import read_cells

TOTAL = {"series": "total"}
RUNNING = {"series": "running_total"}
SUMMED = {"rows": {"region": "sum"}}
SHARES = {"noise": {"kind": "binomial", "trials": 10}}
REFUSALS = [
    ("week,a|2020-W53,1|2020-W54,2", {}, "there is no week 54 in a year"),
    ("onset,report,a|2020-03-01,2020-03-09,1|2020-03-02,2020-03-05,2", {}, "the time could be in onset, report"),
    ("date,a|202013,1|202014,2", {}, "date 202013 could be a week of a year"),
    ("step,a|0,1|soon,2|2,3", {}, "name another column with calibrate.time"),
    ("step,a|Total,6", {}, "it has no rows, apart from totals and remarks"),
    ("step,a|,1|,2", {}, "column 'step' has no times"),
    ("day,a|1,1|2,2", {"per_step": "week"}, "give calibrate.start and per_step as numbers"),
    ("date,a|13/03/2020,1|14/03/2020,2", {"date_order": "month_first"}, "the dates in date cannot be read month first"),
    ("step,metric,value|0,a,|1,a,", {}, "it has 0 values"),
    ("step,a|0,1|1,inf|2,3", {}, "data row 2 needs a metric and a finite value"),
    ("step,metric,value|0,a,1|1,,2|2,a,3", {}, "data row 2 needs a metric and a finite value"),
    ("step,a|0,1|1,few|2,3", {"columns": ["a"]}, "Correct or empty the cells with text"),
    ("step,a|0,0.1|1,0.2", TOTAL | SHARES, "shares cannot be added up"),
    ("step,a|0,1|2,2|5,3", TOTAL, "totals need two or more periods of equal length"),
    ("day_end,a|2,1|9,2", TOTAL | {"time": "day_end", "start": 0}, "the first period begins before the first step"),
    ("step,metric,value,sd|0,a,1,1|1,a,2,1", RUNNING, "the sd of a running total cannot be converted"),
    ("step,a|0,1|0,2|1,3|1,4", RUNNING, "one value at each time, but a has several"),
    ("step,a|0,5|1,4|2,3|3,6", RUNNING, "a falls 2 times, so it is not a running total"),
    ("step,region,a|0,n,1|0,s,2|0,s,2|1,n,3|1,s,4", SUMMED, "data row 3 repeats another"),
    ("step,region,a|0,n,1|0,s,2|1,s,3|1,w,40", SUMMED, "there is no time at which every region has a value"),
]  # fmt: skip


@pytest.mark.parametrize(("text", "settings", "words"), REFUSALS)
def test_unusable_observations_are_refused(text, settings, words):
    config = CalibrateConfig(data="data.csv", factors={"a": [1, 2]}, **settings)
    cells = read_cells(text.replace("|", "\n").encode()).with_every_row()
    with pytest.raises(UserError, match=re.escape(words)):
        observed_in(cells, config, TimeConfig())
