"""`isolation=reimport`: runs share a process with its libraries, and each gives what a new interpreter gives."""

import random

import pytest

import quorumlab
from tests.support.commands.projects import ran, write
from tests.support.model_oracle.leftovers import (
    HABITS,
    LIBRARY,
    Case,
    wrong_runs,
)

pytestmark = pytest.mark.cold_models
SETTINGS = (
    "isolation=reimport",
    "check_seed=false",
    "experiment.seeds=[1,2,3,4]",
    "experiment.replicates=4",
)


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    (tmp_path / "own").mkdir()
    monkeypatch.chdir(tmp_path / "own")


@pytest.mark.nightly_except(
    "a list",
    "a module imported late",
    "a variable",
    "the folder",
    "an open file",
    "a thread",
    "a counter",
    "a cache",
    "a setting at one point",
    "a patch",
    "a library with a seeded generator",
    "a compiled library",
    "an option that changes what pandas computes",
    "the events of Mesa",
    "a registration at one point",
)
@pytest.mark.parametrize("habit", [*HABITS, "a new built-in name", "the time zone"])
def test_no_run_sees_what_an_earlier_one_has_left(habit, tmp_path):
    shape = ("function", "class")[len(habit) % 2]
    assert wrong_runs(Case(habit, shape, (2, 1), (11, 12)), tmp_path) == ([], [])


@pytest.mark.parametrize(
    ("habit", "isolation"),
    [
        ("a counter", "fork"),
        ("a cached list that some points change", "reimport"),
        ("a counter behind another library", "fork"),
        ("a nested setting at one point", "fork"),
        ("a variable at its import", "fork"),
        ("a patch of Python at one point", "reimport"),
        ("a setting right after a late import", "fork"),
    ],
)
def test_extended_run_has_lost_no_state_of_a_library(habit, isolation, tmp_path):
    wrong, _ = wrong_runs(Case(habit, "extended", (2, 1), (11,)), tmp_path, isolation)
    assert wrong == []


def test_import_for_a_checkpoint_does_not_reach_a_later_run(tmp_path):
    case = Case("a variable at its import", "extended", (2, 3, 1), (12,))
    assert wrong_runs(case, tmp_path)[0] == []


@pytest.mark.nightly_except("fork")
@pytest.mark.parametrize("isolation", ["fork", "reimport"])
def test_model_that_only_uses_its_libraries_keeps_its_checkpoint(isolation, tmp_path, monkeypatch):
    model = """
        import math, mesa, networkx as nx, numpy as np, pandas as pd, toolkit
        class Town(mesa.Model):
            def __init__(self, seed=None):
                super().__init__(rng=seed)
                self.first, self.y = toolkit.Thing().made, 0
            def step(self):
                from scipy import stats
                graph = nx.gnp_random_graph(5, 1, seed=self.random)
                table = pd.DataFrame({"a": np.ones(3), "b": list("xxy")}).groupby("b").sum()
                self.y += nx.diameter(graph) * len(table) * toolkit.scale() * stats.norm.cdf(0)
                print("step", self.steps, repr(table)[:0], mesa.Agent(self).unique_id)
            def metrics(self): return {"y": self.y}
    """
    write({"../site-packages/toolkit.py": LIBRARY, "m.py": model})
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site-packages"))
    words = ("--model", "m.py:Town", f"isolation={isolation}", "check_seed=false")
    words += ("experiment.replicates=1", "checkpoint.every=8")
    ran(*words, "simulation.steps=8", name="short")
    done = ran(*words, "simulation.steps=10", name="long")
    assert (done.values("y"), done.warnings) == ([10], [])
    assert processes_of("long")[0].startswith("step 6")


def test_libraries_that_are_imported_again_need_no_new_interpreter(tmp_path, monkeypatch):
    model = """
        import numbers, os, networkx as nx, toolkit
        numbers.Real.register(toolkit.Thing)
        def f(seed=0):
            print(os.getpid())
            return {"y": next(toolkit.ids) + nx.diameter(nx.gnp_random_graph(5, 1, seed=seed))}
    """
    write({"../site-packages/toolkit.py": LIBRARY, "m.py": model})
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site-packages"))
    assert ran("--model", "m.py:f", *SETTINGS, name="e").values("y") == [1] * 4
    assert len(set(processes_of("e"))) == 1


def processes_of(name):
    """Return the process of each run. The models print it, since it would differ as a result."""
    results = quorumlab.load(name)
    return [results.files(run)["printed.txt"].read_text() for run in results.runs["run_id"]]


def test_runs_of_a_mesa_model_share_one_import_of_mesa():
    model = """
        import os, mesa
        class Walker(mesa.Agent):
            made = 0
        class Walkers(mesa.Model):
            def __init__(self, size=1, seed=None):
                super().__init__(rng=seed)
                Walker.made += 1
                self.walker, self.size, self.place = Walker(self), size, 0
                reporters = {"place": "place", "ids": lambda m: Walker.made + m.walker.unique_id}
                self.datacollector = mesa.DataCollector(reporters)
                print(os.getpid())
            def step(self):
                self.place += self.size * self.random.randrange(100)
                self.datacollector.collect(self)
    """
    write({"m.py": model})
    done = ran(
        "-m",
        "--model",
        "m.py:Walkers",
        "parameters.size=1,2",
        "simulation.steps=8",
        *SETTINGS,
        name="walk",
    )
    walks = [sum(map(random.Random(seed).randrange, [100] * 8)) for seed in (1, 2, 3, 4)]
    assert done.values("place") == [size * walk for size in (1, 2) for walk in walks]
    assert done.values("ids") == [2] * 8
    assert len(set(processes_of("walk"))) == 1


def test_trial_needs_no_new_interpreter_and_leaves_no_hook_to_the_runs():
    model = """
        import inspect, sys, mesa
        class Counting(mesa.Model):
            def __init__(self, seed=None):
                super().__init__(rng=seed)
                assert "--once" not in sys.orig_argv
                self.count = 0
                self.datacollector = mesa.DataCollector({"count": "count"})
                wrappers = []
                inspect.unwrap(mesa.DataCollector.collect, stop=wrappers.append)
                print(len(wrappers))
            def step(self):
                self.datacollector.collect(self)
                self.count += 1
    """
    write({"m.py": model})
    words = ("--model", "m.py:Counting", "simulation.steps=8", "executor=inline")
    done = ran(*words, *SETTINGS, name="e")
    assert done.values("count") == [8] * 4  # only a trial finds that the model collects first
    assert processes_of("e") == ["1\n"] * 4  # the wrapper of `watch_collectors`


def test_run_that_crashes_in_the_shared_process_gets_a_new_interpreter():
    model = """
        import os
        def f(seed=0):
            if seed == 4 and "--once" not in open("/proc/self/cmdline").read():
                os.abort()
            return {"y": seed}
    """
    write({"m.py": model})
    assert ran("--model", "m.py:f", *SETTINGS).values("y") == [1, 2, 3, 4]


def test_model_that_cannot_be_imported_twice():
    model = """
        import builtins
        assert not hasattr(builtins, "taken")
        builtins.taken = True
        def f(seed=0): return {"y": seed}
    """
    write({"m.py": model})
    assert ran("--model", "m.py:f", *SETTINGS).values("y") == [1, 2, 3, 4]


def test_hidden_state_that_shows_only_in_early_steps(tmp_path, monkeypatch):
    model = """
        import toolkit
        class Epidemic:
            def __init__(self, seed=0): self.ill = toolkit.hidden() + 1
            def step(self): self.ill = self.ill - 1 if self.ill > 1 and not hasattr(self, "t") else 0; self.t = 1
            def metrics(self): return {"ill": self.ill}
    """
    write({"../site-packages/toolkit.py": LIBRARY, "m.py": model})
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site-packages"))
    ran("--model", "m.py:Epidemic", "simulation.steps=2", *SETTINGS, name="e")
    assert quorumlab.load("e").steps["ill"].tolist() == [1, 0] * 4


def test_each_run_has_its_own_figure_and_its_own_exit_handlers(tmp_path):
    model = f"""
        import atexit, matplotlib.pyplot as plt
        def f(seed=0):
            plt.plot([seed])
            return {{"lines": len(plt.gca().lines)}}
        def g(seed=0):
            atexit.register(lambda: open({str(tmp_path / "rows")!r}, "a").write(str(seed)))
            return 1
    """
    write({"m.py": model})
    done = ran("--model", "m.py:f", *SETTINGS)
    assert (done.values("lines"), done.warnings) == ([1] * 4, [])
    ran("--model", "m.py:g", *SETTINGS)
    assert sorted((tmp_path / "rows").read_text()) == list("1234")


def test_runs_are_reused_between_the_kinds_of_isolation():
    write({"m.py": "def f(seed=0): return {'y': seed}"})
    ran("--model", "m.py:f", *SETTINGS)
    assert "(4 reused)" in ran("--model", "m.py:f", *SETTINGS[1:]).said
