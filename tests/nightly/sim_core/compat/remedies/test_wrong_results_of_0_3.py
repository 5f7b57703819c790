"""Other results of 0.3.0 that may be wrong, or that lack something."""

import json
import re
from pathlib import Path

import pytest

import quorumlab
from quorumlab.sim_core.errors import UserError
from tests.nightly.sim_core.compat.remedies.commands import FRESH, ONCE, today, values
from tests.support.commands.projects import write

SEARCH = f"optimise --model m.py:f {ONCE} optimise.confirm=0 optimise.trials=5"
SEARCH += " 'optimise.factors={parameters.x: [1, 2, 3, 4, 5]}'"


def winner(name):
    trials = json.loads(Path("workspace/experiments", name, "optimisation.json").read_text())
    (best,) = (trial for trial in trials["trials"] if trial["is_best"])
    return best["values"]["parameters.x"]


def verdict(name="old"):
    today(f"compare {name} --json ../verdicts.json")
    (found,) = set(re.findall(r'"verdict": "(.+?)"', Path("../verdicts.json").read_text()))
    return found


def test_search_finds_the_winner_for_other_parameters_under_a_new_name(v030):
    write({"m.py": "def f(x=0, target=1): return {'loss': (x - target) ** 2}"})
    search = f"{SEARCH} optimise.metric=loss:lower 'optimise.start=[{{parameters.x: 2}}]'"
    v030(f"{search} parameters.target=1")
    v030(f"{search} parameters.target=4")
    assert winner("old") == 1
    today(f"{search} parameters.target=4 experiment.name=new")
    assert winner("new") == 4


def test_search_finds_the_winner_for_other_weights_under_a_new_name(v030):
    write({"m.py": "def f(x=0.0): return {'depot': (x - 1) ** 2, 'town': (x - 90) ** 2}"})
    search = f"{SEARCH} optimise.metric=cost optimise.trials=32 optimise.batch=4"
    search += " 'optimise.factors={parameters.x: {low: 0, high: 100}}'"
    v030(f"{search} 'comparison.cost={{depot: 1, town: 0}}'")
    v030(f"{search} 'comparison.cost={{depot: 0, town: 1}}'")
    assert winner("old") != pytest.approx(90, abs=1)
    today(f"{search} 'comparison.cost={{depot: 0, town: 1}}' experiment.name=new")
    assert winner("new") == pytest.approx(90, abs=1)


def test_resume_takes_the_win_from_a_quarantined_point(v030):
    checks = "[{type: expect_column_values_to_be_between, kwargs: {column: wait, min_value: 0}}]"
    write({"m.py": "def f(x=1): return {'wait': [9, 5, 7, -1, 8][x - 1]}", "checks.yaml": checks})
    checked = "validation.mode=strict validation.expectations=checks.yaml"
    v030(f"{SEARCH} optimise.metric=wait:lower {checked}", code=1)
    assert winner("old") == 4
    today("resume old", code=1)
    assert winner("old") == 2


def test_fresh_runs_have_the_index_that_a_checkpoint_emptied(v030):
    model = """
        from rtree.index import Index

        class Village:
            def __init__(self):
                self.day, self.water, self.wells = 0, 0, Index()
                for i in range(5):
                    self.wells.insert(i, (i, i, i, i))

            def step(self):
                self.day += 1
                if self.day % 7 == 0:
                    self.water += self.wells.count((0, 0, 9, 9))
                return {"water": self.water}
    """
    write({"m.py": model})
    command = f"run --model m.py:Village {ONCE} checkpoint.every=10 simulation.steps=30"
    v030(f"{command} simulation.steps=10")
    v030(command)
    assert "(1 reused)" in today(command)
    assert values("water") == [5]
    assert "experiment.keep_old=true" in today(f"{command} fresh=true", code=2)
    today(f"{command} {FRESH}")
    assert values("water") == [4 * 5]


def test_fresh_runs_follow_the_tags_and_magics_of_a_notebook(v030):
    def cell(source, *tags):
        empty = {"cell_type": "code", "outputs": [], "execution_count": None}
        return empty | {"source": source, "metadata": {"tags": tags}}

    cells = [
        cell("x = 2"),
        cell("x = 100", "skip-execution"),
        cell("print('x:', x)\nprint('y:', 3)"),
        cell("%%capture\nprint('y:', 99)"),
    ]
    notebook = {"cells": cells, "metadata": {}, "nbformat": 4, "nbformat_minor": 4}
    write({"m.ipynb": json.dumps(notebook)})
    command = f"run --model m.ipynb {ONCE}"
    v030(command)
    assert (values("x"), values("y")) == ([100], [99])
    today(f"{command} {FRESH}")
    assert (values("x"), values("y")) == ([2], [3])


PLANT = """
    import mesa

    class Plant(mesa.Model):
        def __init__(self, seed=None):
            super().__init__(seed=seed)
            self.year, self.output = 0, 0
            self.datacollector = mesa.DataCollector({"year": "year", "output": "output"})

        def step(self):
            self.output += 100
            self.datacollector.collect(self)
            self.year += 1
"""
LATE_PLANT = PLANT.replace("+= 100", "+= 100 * (self.steps > 25)")


@pytest.mark.parametrize(
    ("model", "steps", "remedy"),
    [(PLANT, 6, ""), (LATE_PLANT, 25 + 6, "collect.again=false experiment.keep_old=true")],
    ids=["from the start", "after step 20"],
)
def test_rows_of_a_mesa_model_are_those_that_it_collected(v030, model, steps, remedy):
    write({"m.py": model})
    command = f"run --model m.py:Plant {ONCE} simulation.steps={steps}"
    v030(command)
    assert (values("year"), values("output")) == ([steps], [600])
    today(f"{command} {remedy}")
    assert (values("year"), values("output")) == ([steps - 1], [600])


def test_random_model_is_no_longer_called_exact(v030):
    model = """
        from scipy import stats

        def f(dyke=False):
            return {"cost": (30 if dyke else 10) + 2000 * stats.poisson.rvs(0.0001)}
    """
    write({"m.py": model})
    said = v030("run -m --model m.py:f parameters.dyke=false,true metrics.cost=lower")
    assert "dyke-True is worse in cost: 30 vs 10" in said
    assert verdict() == "not tested"


def test_model_without_randomness_gets_its_verdict_back(v030):
    write({"m.py": "def f(dyke=False): return {'cost': 30 if dyke else 10}"})
    command = "run -m --model m.py:f parameters.dyke=false,true metrics.cost=lower"
    assert "dyke-True is worse in cost: 30 vs 10" in v030(command)
    assert verdict() == "not tested"
    assert "(10 reused)" in today(f"{command} comparison.deterministic=true")
    assert verdict() == "worse"


def test_run_says_that_the_default_length_has_cut_a_model_off(v030):
    model = """
        class Year:
            day, running = 0, True

            def step(self):
                self.day += 1
                self.running = self.day < 365
                return {"days": self.day}
    """
    write({"m.py": model})
    command = f"run --model m.py:Year {ONCE}"
    assert "cut off" not in v030(command)
    assert values("days") == [100]
    assert "cut off" in today(command)
    today(f"{command} simulation.steps=1000")
    assert values("days") == [365]


@pytest.mark.parametrize("remedy", ["collect.every=1", "fresh=true"])
def test_new_runs_have_the_tables_of_agents(v030, remedy):
    model = """
        import mesa

        class Town(mesa.Model):
            def __init__(self, seed=None):
                super().__init__(seed=seed)
                mesa.Agent.create_agents(self, 2)
                wealth = lambda agent: agent.unique_id * agent.model.steps
                self.datacollector = mesa.DataCollector(agent_reporters={"wealth": wealth})

            def step(self):
                self.datacollector.collect(self)
    """
    write({"m.py": model})
    command = f"run --model m.py:Town {ONCE} simulation.steps=3"
    v030(command)
    with pytest.raises(UserError, match="agents"):
        quorumlab.load("old").table("agents")
    today(f"{command} {remedy} experiment.keep_old=true")
    assert quorumlab.load("old").table("agents")["wealth"].tolist()[-2:] == [1 * 3, 2 * 3]


RATE = "import os\ndef f(): return {'rate': float(os.environ.get('RATE', 1))}"


def test_env_set_reaches_the_model(v030):
    study = "# @package _global_\nhydra: {job: {env_set: {RATE: '7'}}}"
    write({"m.py": RATE, "conf/study/high.yaml": study})
    command = f"run --model m.py:f +study=high {ONCE}"
    v030(command)
    assert values("rate") == [1]
    today(f"{command} experiment.keep_old=true")
    assert values("rate") == [7]


def test_env_copy_takes_the_place_of_a_value_from_the_environment(v030):
    study = "# @package _global_\nhydra: {job: {%s}}"
    write({"m.py": RATE, "conf/study/high.yaml": study % "env_set: {RATE: '${oc.env:HIGH}'}"})
    command = f"run --model m.py:f +study=high {ONCE}"
    v030(command, HIGH="7")
    assert values("rate") == [1]
    assert "env_copy" in today(f"{command} experiment.keep_old=true", code=2, HIGH="7")
    write({"conf/study/high.yaml": study % "env_copy: [RATE]"})
    today(f"{command} {FRESH}", RATE="7")
    assert values("rate") == [7]


def test_compare_finds_the_slowdown_in_reports_of_three_samples(v030):
    v030.python(
        """
        from pathlib import Path
        from rich.console import Console
        from quorumlab.flows.benchmarks.measuring import Case, measure
        from quorumlab.flows.benchmarks.reports import write_report

        for file, scale in (("old.json", 1), ("new.json", 100)):
            times = iter([1.0, 1.0, 1.3, 0.9])
            reference = Case("draw_one", "ms", lambda: (1.0, 10.0))
            case = Case("one", "ms", lambda: (scale * next(times), 10.0), reference)
            write_report(measure([case], repeat=3, console=Console()), Path(file))
        """
    )
    v030("benchmark --compare old.json new.json")
    assert "it takes 100 times" in today("benchmark --compare old.json new.json", code=1)
