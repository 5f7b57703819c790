"""summary.json shows each run with the metrics that it has reported, and those derived from them."""

from quorumlab.tasks.stages.write_results import _each_run
from tests.support.statistics.run_records import as_runs, record


def test_a_run_has_no_metrics_of_other_runs():
    rows = [
        record("a", 0, {"both": 1.0, "undefined": None}),
        record("a", 1, {"both": 2.0, "only_second": 5.0}),
        record("a", 2, {}, state="failed"),
    ]
    runs = as_runs(rows).with_metrics({"derived": [None, 3.0, None]})
    assert [run.metrics for run in _each_run(runs)] == [
        {"both": 1.0, "undefined": None, "derived": None},
        {"both": 2.0, "only_second": 5.0, "derived": 3.0},
        {},
    ]
