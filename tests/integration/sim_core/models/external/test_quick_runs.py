"""Quick runs of a stateless function are executed together, and each keeps what is its own."""

import random
from contextlib import chdir

import pytest

from quorumlab.flows.config.compose import compose_experiment
from quorumlab.sim_core.models.external import ahead
from quorumlab.sim_core.models.external.model import seed_of
from quorumlab.sim_core.models.external.process import ModelProcess
from quorumlab.sim_core.runs.batch import RunError, simulate_jobs
from quorumlab.sim_core.runs.plan import plan_runs

N, ODD = 20, 11
MODEL = f"""
import random, time

def run(shift=0, odd="", seed=0):
    if seed == {seed_of(1, ODD)} and shift:
        if odd == "prints":
            print("odd one")
        if odd == "fails":
            raise ValueError("odd one")
        if odd == "hangs":
            time.sleep(600)
        if odd == "is_slow":
            time.sleep(0.3)
    return {{"x": shift + random.Random(seed).gauss(0, 1)}}
"""


@pytest.fixture
def execute(tmp_path, monkeypatch):
    """Return a function that executes two points in turns, and returns their items and requests."""
    monkeypatch.setattr(ahead, "QUICK_SECONDS", 60.0)  # however busy the machine is
    asked, ask = [], ModelProcess.ask

    def noting(process, request, *more):
        asked.append(request)
        return ask(process, request, *more)

    def run(*overrides):
        (tmp_path / "m.py").write_text(f"{MODEL}\nFOLDER = {tmp_path.name!r}")
        model = "model=external", "program=m.py:run", "parameters.shift=0,5"
        with chdir(tmp_path):
            words = [*model, f"experiment.replicates={N}", *overrides]
            runs = plan_runs(*compose_experiment(words, multirun=True)).runs
            specs = sorted((run.spec for run in runs), key=lambda spec: spec.replicate)
            monkeypatch.setattr(ModelProcess, "ask", noting)
            return list(simulate_jobs([(spec, None) for spec in specs])), asked

    return run


def expect_numbers(items, without=None):
    expected = [s + random.Random(seed_of(1, n)).gauss(0, 1) for n in range(N) for s in (0, 5)]
    for index, (item, x) in enumerate(zip(items, expected, strict=True)):
        if index != without:
            assert (item.metrics, item.files) == ({"x": x}, {})


def test_few_requests_give_each_run_its_numbers_and_its_time(execute):
    items, asked = execute("parameters.odd=is_slow")
    expect_numbers(items)
    assert len(asked) < N
    assert items[2 * ODD + 1].resources.wall_seconds >= 0.3


def test_output_stays_with_its_run(execute):
    items, _ = execute("parameters.odd=prints")
    expect_numbers(items, without=2 * ODD + 1)
    assert items[2 * ODD + 1].files == {"printed.txt": b"odd one\n"}


@pytest.mark.parametrize(("odd", "message"), [("fails", "odd one"), ("hangs", "max_seconds")])
def test_only_the_run_at_fault_fails(execute, odd, message):
    items, _ = execute(f"parameters.odd={odd}", "limits.max_seconds=2")
    expect_numbers(items, without=2 * ODD + 1)
    assert isinstance(items[2 * ODD + 1], RunError)
    assert message in items[2 * ODD + 1].message


def test_isolation_that_was_asked_for_is_kept(execute):
    items, asked = execute("isolation=fork")
    expect_numbers(items)
    assert [request["isolation"] for request in asked] == ["fork"] * 2 * N
