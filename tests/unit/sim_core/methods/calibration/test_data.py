"""Observations in tables as people save them."""

import pytest

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.methods.calibration.data import observed_in
from quorumlab.sim_core.methods.calibration.noise import noise_model
from quorumlab.sim_core.settings.calibrate import CalibrateConfig
from quorumlab.sim_core.settings.experiment import TimeConfig
from quorumlab.sim_core.tables.formats import read_cells


def read(text, unit="step", **settings):
    config = CalibrateConfig(data="data.csv", factors={"a": [1, 2]}, **settings)
    cells = read_cells(text.replace("/", "\n").encode()).with_every_row()
    found = observed_in(cells, config, TimeConfig(unit=unit)).observations
    noise_model(found, config.noise)
    return [(each.metric, each.step, each.value, *filter(None, [each.sd])) for each in found]


@pytest.mark.parametrize(
    ("text", "settings", "expected"),
    [
        ("step,a/2,5/4,6", {}, [("a", 2, 5), ("a", 4, 6)]),
        ("Day,a,b/3,5,/4,NA,7/6,8,", {}, [("a", 0, 5), ("b", 1, 7), ("a", 3, 8)]),
        ("day,a/3,5/4,6", {"start": 1}, [("a", 2, 5), ("a", 3, 6)]),
        ("t;a/0,5;1,5/1,5;2,5", {"per_step": 0.5}, [("a", 0, 1.5), ("a", 2, 2.5)]),
        ("week,a/0,5/3,6", {"unit": "day"}, [("a", 0, 5), ("a", 21, 6)]),
        ("days,a/7,5/21,6", {"unit": "week"}, [("a", 0, 5), ("a", 2, 6)]),
        ("a/5/6", {}, [("a", 0, 5), ("a", 1, 6)]),
        ("a,b/5,6", {}, [("a", None, 5), ("b", None, 6)]),
        ("date,a/2020-03-01,5/2020-02-28,6", {}, [("a", 0, 6), ("a", 2, 5)]),
        ("date;a/1.3.2020;5/15.3.2020;6", {"per_step": "week"}, [("a", 0, 5), ("a", 2, 6)]),
        ("date,a/2020-01-31,5/2020-04-30,6", {"per_step": "month"}, [("a", 0, 5), ("a", 3, 6)]),
        (
            "Tag,krank,x/1,5,u/2,6,v",
            {"time": "Tag", "columns": {"krank": "a"}},
            [("a", 0, 5), ("a", 1, 6)],
        ),
        ("day,a,a_sd/1,5,2/2,6,3", {}, [("a", 0, 5, 2), ("a", 1, 6, 3)]),
        (
            "metric,value,sd/max(a),5,2/total,6,3",
            {},
            [("max(a)", None, 5, 2), ("total", None, 6, 3)],
        ),
        (
            "day,metric,value/1,a,5/2,b,6/,max(a),7",
            {},
            [("a", 0, 5), ("max(a)", None, 7), ("b", 1, 6)],
        ),
    ],
)
def test_rows_meet_their_steps(text, settings, expected):
    assert read(text, **{"series": "level"} | settings) == expected


@pytest.mark.parametrize(
    ("text", "settings", "message"),
    [
        ("day,a/1,5/2,-1", {"noise": "poisson"}, "a is -1 at 2"),
        ("month,a/1,5/2,1", {"unit": "day"}, "counts months, but the model counts days"),
        ("day,a/1,5.5/2,1", {"noise": "negative_binomial"}, "whole numbers"),
        ("day,a,trials/1,5,4/2,1,4", {"noise": "binomial"}, "its 4 trials"),
        ("day,a/1,5/2,1", {"noise": "binomial"}, "number of trials"),
        ("day,a/1,5/1.5,6", {}, "between two steps"),
        ("day,a/1,5/2,6", {"start": 2}, "before the first step"),
        ("day,a/1,5/,6", {}, "has no day"),
        ("date,a/March,5/April,6", {}, "nor a date"),
        ("day,week,a/1,1,5/2,1,6", {}, "calibrate.time"),
        ("day,a,sd/1,5,0/2,6,1", {}, "sd 0"),
        ("day,a,b,sd/1,5,5,1/2,6,6,1", {}, "could belong to"),
        ("metric,value/a,5", {"noise": "normal"}, "cannot be fitted"),
        ("day,a,b/1,5,5/2,6,6", {"noise": {"a": "poisson"}}, "b has no noise model"),
    ],
)
def test_data_that_cannot_be_used_is_named(text, settings, message):
    with pytest.raises(UserError, match=message):
        read(text, **settings)
