"""Wrong results of users' models in 0.2.0.

Generators with the same seed are in `releases/test_old_workspaces.py`.
"""

import gzip
import re
from pathlib import Path

import numpy as np
import pytest

from tests.nightly.sim_core.compat.remedies.commands import FRESH, ONCE, today, values
from tests.support.commands.projects import write


def kept_as(said):
    return re.search(r"kept as (\S+?)[.,;]?\s", said)[1]


def listed_runs(release=today):
    return re.findall(r"(?m)^ *([0-9a-f]{12}) ", release("status old"))


def test_replay_finds_the_generator_that_numba_lost(v020):
    model = """
        import numba
        import numpy as np

        @numba.njit
        def start(seed):
            np.random.seed(seed)

        @numba.njit
        def draw():
            return np.random.random()

        class Rain:
            def __init__(self, seed=0):
                start(seed)
                self.day, self.fallen = 0, 0.0

            def step(self):
                self.day += 1
                if self.day in (1, 12):
                    self.fallen = draw()

            def metrics(self):
                return {"fallen": self.fallen}
    """
    write({"m.py": model})
    command = f"run --model m.py:Rain {ONCE} check_seed=false checkpoint.every=10"
    v020(f"{command} simulation.steps=10")
    v020(f"{command} simulation.steps=20")
    right = [np.random.RandomState(*values("model_seed")).random(2)[1]]
    assert (wrong := values("fallen")) != right
    today(f"replay {listed_runs()[0]}", code=1)
    said = today(f"{command} simulation.steps=20")
    assert (values("fallen"), values("fallen", kept_as(said))) == (right, wrong)


def test_replay_finds_the_steps_of_an_interrupted_run(v020):
    model = """
        class Count:
            def __init__(self, by=1, seed=0):
                self.by, self.total = by, 0

            def step(self):
                self.total += self.by

            def metrics(self):
                return {"total": self.total}
    """
    notebook = """
        import sys
        from quorumlab.flows.config.compose import compose_experiment
        from quorumlab.flows.experiment import run_experiment
        from quorumlab.sim_core import fault_points

        def press_ctrl_c(point, passed=[]):
            passed.append(point)
            if passed.count("segment.0") == 2:  # after the first checkpoint
                fault_points.actions.clear()
                raise KeyboardInterrupt

        first = compose_experiment([*sys.argv[1:], "parameters.by=100", "experiment.name=stopped"])
        second = compose_experiment([*sys.argv[1:], "parameters.by=1", "experiment.name=old"])
        fault_points.actions.append(press_ctrl_c)
        try:
            run_experiment(*first)
        except BaseException as error:
            sys.last_value = error  # as a notebook keeps it
        run_experiment(*second)
    """
    write({"m.py": model})
    settings = f"model=external program=m.py:Count {ONCE} check_seed=false simulation.steps=5"
    settings += " checkpoint.every=2"
    quick = "executor=inline orchestrator=none tracking=off validation.mode=off output.plots=false"
    v020.python(notebook, *f"{settings} {quick}".split())
    assert values("total") == [5 * 100]
    today(f"replay {listed_runs()[0]}", code=1)
    today(f"run {settings} parameters.by=1")
    assert values("total") == [5 * 1]


def test_replay_finds_the_answers_of_other_runs(v020):
    program = """
        import json, sys

        for number, line in enumerate(sys.stdin):
            answer = {"done": True, "metrics": {"y": json.loads(line)["parameters"]["x"]}}
            for _ in range(2 if number == 0 else 1):
                print(json.dumps(answer), flush=True)
    """
    write({"m.py": program})
    command = f"run -m --model 'python m.py' parameters.x=1,2,3 {ONCE} check_seed=false"
    v020(command)
    assert values("y") == [1, 1, 2]
    today(f"replay {listed_runs()[-1]}", code=1)
    assert "(3 reused)" in today(command)
    said = today(f"{command} {FRESH}")
    assert (values("y"), values("y", kept_as(said))) == ([1, 2, 3], [1, 1, 2])


SIMULATED_ANEW = {
    "running that counts": (
        """
        class Model:
            def __init__(self):
                self.running, self.y = 2, 0

            def step(self):
                self.y += 1
                self.running = self.y % 2

            def metrics(self):
                return {"y": self.y}
        """,
        2,
        5,
    ),
    "seed that is sown": ("def Model(seed=2.5): return {'y': 2 * seed}", 2 * 996108454, 2 * 2.5),
    "counter that is reset": (
        """
        import mesa

        class Model(mesa.Model):
            def __init__(self, seed=None):
                super().__init__(seed=seed)
                self.y, self.datacollector = 0, mesa.DataCollector({"y": "y"})

            def step(self):
                self.y += 3
                self.datacollector.collect(self)
                self.y = 0
                self.agents.do("step")
        """,
        0,
        3,
    ),
}


@pytest.mark.parametrize(("model", "wrong", "right"), SIMULATED_ANEW.values(), ids=SIMULATED_ANEW)
def test_same_command_corrects_the_result_and_keeps_the_old_one(v020, model, wrong, right):
    write({"m.py": model})
    command = f"run --model m.py:Model {ONCE}" + " simulation.steps=5" * ("class" in model)
    v020(command)
    assert values("y") == [wrong]
    said = today(command)
    assert (values("y"), values("y", kept_as(said))) == ([right], [wrong])


def test_check_finds_a_run_method_that_does_more(v020):
    model = """
        class Shop:
            cash = 0

            def step(self):
                self.cash += 10

            def run(self):
                for _ in range(5):
                    self.step()
                self.cash -= 20
                return self.metrics()

            def metrics(self):
                return {"cash": self.cash}
    """
    write({"m.py": model})
    command = f"run --model m.py:Shop {ONCE} simulation.steps=5"
    v020(command)
    assert values("cash") == [5 * 10]
    assert re.search(r"warning: .*run\(\)", today(f"{command} {FRESH}"))
    today(f"run --model m.py:Shop.run {ONCE} experiment.keep_old=true")
    assert values("cash") == [5 * 10 - 20]


def test_fresh_runs_convert_units(v020):
    write({"m.sh": "[ $1 = 1 ] && echo 'time: 500 ms' || echo 'time: 2 s'"})
    command = f"run -m --model 'sh m.sh {{x}}' parameters.x=1,2 {ONCE}"
    v020(command)
    assert values("time") == [500, 2]
    today(f"{command} {FRESH}")
    assert values("time") in ([0.5, 2], [500, 2000])


def test_fresh_runs_find_all_files(v020):
    write({"data/small.csv": "1", "data/.hidden.csv": "1", "data/large.csv": "1\n" * 6 * 2**20})
    command = f"run --model 'find {{folder}} -type f | wc -l' parameters.folder=data {ONCE}"
    v020(command)
    assert values("result") == [1]
    said = today(f"{command} {FRESH}")
    assert (values("result"), values("result", kept_as(said))) == ([3], [1])


def test_fresh_runs_complete_a_file_that_they_leave_open(v020):
    model = """
        import gzip

        def f():
            global log
            log = gzip.open("out.gz", "wt")
            log.write("all of it")
            return {"y": 1}
    """
    write({"m.py": model})
    command = f"run --model m.py:f {ONCE}"
    v020(command)
    with pytest.raises(EOFError):
        gzip.decompress(Path("out.gz").read_bytes())
    today(f"{command} {FRESH}")
    assert gzip.decompress(Path("out.gz").read_bytes()) == b"all of it"


def test_fresh_runs_append_each_row_once(v020):
    def rows():
        return sorted(Path("rows.txt").read_text().split())

    model = """
        def f(x=1):
            with open("rows.txt", "a") as file:
                print(x, file=file)
            return {"y": x}
    """
    write({"m.py": model})
    command = f"run -m --model m.py:f parameters.x=1,2 {ONCE} check_seed=false"
    v020(command)
    v020(f"replay {listed_runs(v020)[0]}")
    assert rows() == ["1", "1", "2"]
    Path("rows.txt").rename("../rows.txt")
    today(f"{command} {FRESH}")
    assert rows() == ["1", "2"]
