"""A run's output is what it has appended to a file, and the user's file stays as it is."""

from pathlib import Path

import pytest

from tests.support.commands.projects import command, results, write, written
from tests.support.own_models.without_ledger import SEEDS

TWO = "experiment.replicates=2"
LOGGING = """
class M:
    def __init__(self, seed=0):
        self.seed, self.day = seed, 0
    def step(self):
        self.day += 1
        with open("log.csv", "a") as log:
            log.write(f"{self.seed},{self.day}\\n")
    def metrics(self):
        return {"result": self.day}
"""


def rows(n_days):
    return ["".join(f"{seed},{day}\n" for day in range(1, n_days + 1)) for seed in SEEDS]


def test_script_that_rewrites_a_file_with_the_same_beginning_does_not_append():
    script = ': > table.txt; for n in 0 1 2 3; do echo $n >> table.txt; done; echo "result: 1"'
    write({"m.sh": script, "table.txt": "0\n1\n"})
    results("sh m.sh {seed}", TWO)
    assert written("table.txt") == ["0\n1\n2\n3\n"] * 2


def test_runs_that_are_simulated_again_append_all_their_rows():
    write({"m.py": LOGGING})
    for steps in (2, 4, 3):
        results("m.py:M", TWO, f"simulation.steps={steps}")
        assert written("log.csv") == rows(steps)


def test_runs_that_continue_have_all_their_rows():
    write({"m.py": LOGGING, "log.csv": "seed,day\n"})
    for steps in (4, 8, 12):
        results(
            "m.py:M", TWO, f"simulation.steps={steps}", "checkpoint.every=4", "experiment.name=a"
        )
    assert written("log.csv") == rows(12)
    assert Path("log.csv").read_text() == "seed,day\n"


def test_file_that_is_read_after_appending_is_an_input():
    code = "def f(a):\n    with open('d', 'a') as d: d.write('1\\n')\n    return len(open('d').readlines())"
    write({"m.py": code, "d": "1\n" * 100})
    assert [results("m.py:f", "parameters.a=1") for _ in range(2)] == [([101], 0), ([101], 1)]
    write({"d": "1\n"})
    assert results("m.py:f", "parameters.a=1") == ([2], 0)


@pytest.mark.parametrize("name", ["log.txt", "runs.log"])
def test_log_that_runs_look_for_is_an_input_once_the_user_makes_it(name):
    code = f"""
        import os
        def f():
            lines = open({name!r}).readlines() if os.path.exists({name!r}) else []
            open({name!r}, "a").write("1\\n")
            return len(lines)
    """
    write({"m.py": code})
    assert [results("m.py:f", TWO) for _ in range(2)] == [([0, 0], 0), ([0, 0], 2)]
    assert not Path(name).exists()
    Path(name).write_text("0\n" * 10)
    assert results("m.py:f", TWO) == ([10, 10], 0)
    assert Path(name).read_text() == "0\n" * 10
    assert written(name) == ["1\n"] * 2


PROGRAM = """
import sys
log = open("runs.log", "a")
for line in sys.stdin:
    print("run", file=log, flush=True)
    print('{"done": true, "metrics": {"result": 1}}', flush=True)
"""
KEEPS_LOG = """
OPEN = []
def f():
    OPEN or OPEN.append(open("runs.log", "a"))
    return OPEN[0].write("run\\n")
"""


@pytest.mark.parametrize("before", ["", "old\n"])
@pytest.mark.parametrize(
    ("code", "model"),
    [(PROGRAM, ["python m.py", "simulation.steps=1"]), (KEEPS_LOG, ["m.py:f", "isolation=none"])],
    ids=["program", "none"],
)
def test_log_that_stays_open_between_runs_gets_the_rows_of_each(code, model, before):
    write({"m.py": code} | ({"runs.log": before} if before else {}))
    assert command(*model, "experiment.replicates=3", "check_seed=true").code == 0
    assert written("runs.log") == ["run\n"] * 3
