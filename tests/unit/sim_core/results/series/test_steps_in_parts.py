"""Tables and curves of steps are the same however few runs are in memory at a time."""

from math import inf, nan
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
from pandas.testing import assert_frame_equal

from quorumlab import load
from quorumlab.sim_core.model_interface.simulation import Progress
from quorumlab.sim_core.results.series import steps_file
from quorumlab.sim_core.results.series.aligned_runs import AlignedRuns
from quorumlab.sim_core.results.series.curves import curves_of_points
from quorumlab.sim_core.results.series.steps_file import read_steps, write_steps
from quorumlab.sim_core.settings.metrics.meanings import Meanings
from tests.support.commands.inline import run_inline
from tests.support.own_models.scripted_model import install, scripted
from tests.support.statistics.run_records import as_runs, record


def frame(run, **series):
    table = pd.DataFrame(series, dtype=float).rename_axis("step").reset_index()
    return table.assign(run_id=run.run_id, label=run.label)


def curves(series, name="y", after_end=None, **changes):
    """Return the curve of each label, given its runs, which are read one at a time."""
    changes = {"horizon": 4, "steps": 4} | changes
    if after_end:
        changes["meanings"] = Meanings(after_end=after_end)
    runs = [
        (record(label, n, {}, **changes), values)
        for label, own in series.items()
        for n, values in enumerate(own)
    ]
    tables = [frame(run, **{name: values}) for run, values in runs]
    aligned = AlignedRuns(lambda _: tables, as_runs(run for run, _ in runs), [name])
    found = {label: own[name] for label, own in curves_of_points(aligned)}
    is_carried = name in aligned.extended
    return {
        label: SimpleNamespace(**own.curve._asdict(), steps=own.steps, is_carried=is_carried)
        for label, own in found.items()
    }


def test_running_sums_agree_with_numpy_even_if_the_spread_is_tiny():
    values = 1e9 + np.random.default_rng(0).normal(size=(30, 4))
    values[::3, 1] = nan
    found = curves({"a": values})["a"]
    assert found.n.tolist() == [30, 0, 30, 30]
    assert found.mean == pytest.approx(np.mean(values, axis=0), rel=1e-15, nan_ok=True)
    assert found.sd == pytest.approx(np.std(values, axis=0, ddof=1), rel=1e-9, nan_ok=True)
    assert curves({"a": [[0.1] * 4] * 7})["a"].sd.tolist() == [0] * 4


def test_final_value_stands_in_where_the_point_has_a_value():
    found = curves({"a": [[1], [2, 4, nan, 4]], "b": [[0, 1, nan, 1]]}, after_end="last")
    assert (found["a"].steps.tolist(), found["a"].mean.tolist()) == ([0, 1, 3], [1.5, 2.5, 2.5])
    assert found["a"].is_carried
    assert (len(found["a"].nonzero) > 1, found["b"].nonzero) == (True, {1})


@pytest.mark.parametrize("horizon", [1, 4], ids=["lists", "steps"])
@pytest.mark.parametrize(
    ("after_end", "short", "means"),
    [
        ("last", [1, 2], [2, 3, 4, 5]),
        ({"y": "zero"}, [1, 2], [2, 3, 3, 4]),
        ("unknown", [1, 0], [2, 2, nan, nan]),
        ({"other": "last"}, [1, 2], [2, 3, nan, nan]),
        (None, [1, 0], [2, 2, 3, 4]),
    ],
)
def test_mean_after_the_end_of_a_run(horizon, after_end, short, means):
    found = curves({"a": [short, [3, 4, 6, 8]]}, after_end=after_end, horizon=horizon)["a"]
    assert found.mean == pytest.approx(means, nan_ok=True)


def test_gap_in_a_run_that_goes_on_stays_a_gap():
    runs = {"a": [[1, nan, nan, nan], [3, 3, inf, 3]]}
    found = curves(runs, after_end="last", details={"length": 4})["a"]
    assert (found.n.tolist(), found.is_carried) == ([2, 0, 0, 0], False)


def test_counts_add_up():
    found = curves({"a": [[1, nan, 2, 3], [3, 1, 0, 1]]}, "true_confirmations")["a"]
    assert found.mean == pytest.approx([2, nan, 3.5, 5.5], nan_ok=True)


def test_table_has_the_series_that_only_later_runs_report(tmp_path, monkeypatch):
    def script(x, n):
        return Progress({"y": 1.0}, metrics={"z": [x, n], **({"b": [7, 8]} if x else {})})

    install(monkeypatch, script)
    monkeypatch.setattr("quorumlab.sim_core.results.series.steps.VALUES_AT_ONCE", 1)
    outcome = run_inline(tmp_path, *scripted(0, 1, steps=2, replicates=2))
    table = pd.read_parquet(tmp_path / "experiments" / "e" / "steps.parquet")
    assert list(table) == ["run_id", "label", "script.x", "replicate", "step", "b", "z"]
    assert table["z"].tolist() == [0, 0, 0, 1, 1, 0, 1, 1]
    assert table["b"].fillna(0).tolist() == [0, 0, 0, 0, 7, 8, 7, 8]
    assert_frame_equal(table, outcome.results.steps)


def test_setting_with_the_name_of_a_series_leaves_it_alone(tmp_path, monkeypatch):
    install(monkeypatch, lambda *_: Progress({"y": 1.0}, metrics={"script.x": [7, 8]}))
    steps = run_inline(tmp_path, *scripted(0, 1, steps=2, replicates=1)).results.steps
    assert steps["settings.script.x"].tolist() == [0, 0, 1, 1]
    assert steps["script.x"].tolist() == [7, 8, 7, 8]
    parts = read_steps(tmp_path / "experiments" / "e" / "steps.parquet")
    assert list(next(parts)) == ["run_id", "label", "replicate", "step", "script.x"]


def test_reading_the_table_splits_no_run(tmp_path, monkeypatch):
    runs = [frame(record("a", n, {}), y=range(size)) for n, size in enumerate([1, 7, 2, 3])]
    whole = pd.concat(runs, ignore_index=True)
    write_steps(tmp_path / "steps.parquet", lambda: [whole])
    monkeypatch.setattr(steps_file, "VALUES_AT_ONCE", 8)
    parts = list(read_steps(tmp_path / "steps.parquet"))
    assert sum(part["run_id"].nunique() for part in parts) == len(runs)
    assert len(parts) > 1
    assert_frame_equal(pd.concat(parts, ignore_index=True), whole)


def test_rare_values_stay_at_their_steps():
    found = curves({"a": [[nan, 5, nan, 7]]})["a"]
    assert (found.steps.tolist(), found.mean.tolist()) == ([1, 3], [5, 7])


def test_bands_of_a_long_cycle_show_its_mean(tmp_path, monkeypatch):
    def script(x, n):
        return Progress({"y": 1.0}, metrics={"z": [n, n + 100 + 20 * x] * 1_000})

    install(monkeypatch, script)
    run_inline(tmp_path, *scripted(0, 1, steps=1, replicates=3))
    bands = load("e", workspace=tmp_path).bands("z")
    assert bands["p50"].tolist() == [51] * 1_000 + [61] * 1_000
    assert bands["difference"].dropna().tolist() == pytest.approx([10] * 1_000)
