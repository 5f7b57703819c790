"""Files that runs append to end as they would in a plain loop."""

from pathlib import Path

import pytest

from tests.support.commands.projects import command, results, run, write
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


def rows(days):
    return [f"{seed},{day}" for seed in SEEDS for day in days]


def test_script_that_rewrites_a_file_with_the_same_beginning_does_not_append():
    script = ': > table.txt; for n in 0 1 2 3; do echo $n >> table.txt; done; echo "result: 1"'
    write({"m.sh": script, "table.txt": "0\n1\n"})
    results("sh m.sh {seed}", TWO)
    assert Path("table.txt").read_text() == "0\n1\n2\n3\n"


def test_script_that_appends_keeps_the_rows_of_earlier_commands():
    write({"m.sh": 'echo "$1" >> "all.txt"; echo "result: 1"'})
    for a in (1, 2):
        results("sh m.sh {a} {seed}", f"parameters.a={a}", TWO)
    assert Path("all.txt").read_text() == "1\n1\n2\n2\n"


def test_runs_that_are_simulated_again_append_all_their_rows():
    write({"m.py": LOGGING})
    for steps in (2, 4, 3):
        Path("log.csv").write_text("")
        results("m.py:M", TWO, f"simulation.steps={steps}")
        assert Path("log.csv").read_text().split() == rows(range(1, steps + 1))


def test_runs_that_continue_append_only_their_new_rows():
    write({"m.py": LOGGING, "log.csv": "seed,day\n"})
    for steps in (4, 8, 12):
        results(
            "m.py:M", TWO, f"simulation.steps={steps}", "checkpoint.every=4", "experiment.name=a"
        )
    expected = [row for first in (1, 5, 9) for row in rows(range(first, first + 4))]
    assert Path("log.csv").read_text().split() == ["seed,day", *expected]


@pytest.mark.parametrize(
    ("name", "code", "expected"),
    [
        ("a.csv", "f = open(N, 'a'); f.tell() or f.write('seed,event\\n')", "seed,event\n"),
        ("a.csv", "open(N, 'a').write('ann,win\\nbo,lose\\n')", "ann,win\nbo,lose\n" * 2),
        ("a.csv", "open(N, 'a', encoding='utf-8-sig').write('1\\n')", "\ufeff1\n1\n"),
        (
            "a.txt",
            "e = os.path.exists(N); open(N, 'a').write('n\\n' * (not e) + '1\\n')",
            "n\n1\n1\n",
        ),
        ("a.txt", "open(N, 'a').write('start\\n1\\n')", "start\n1\n" * 2),
    ],
)
def test_header_arrives_once_and_no_row_is_taken_for_one(name, code, expected):
    write({"m.py": f"import os\nN = {name!r}\ndef f():\n    {code}\n    return 1"})
    results("m.py:f", TWO)
    assert Path(name).read_text("utf-8") == expected


def test_file_that_is_read_after_appending_is_an_input():
    code = "def f(a):\n    with open('d', 'a') as d: d.write('1\\n')\n    return len(open('d').readlines())"
    write({"m.py": code, "d": "1\n" * 100})
    assert [results("m.py:f", f"parameters.a={a}")[0] for a in (1, 2)] == [[101], [102]]


@pytest.mark.parametrize("name", ["log.txt", "runs.log"])
def test_log_that_runs_began_and_read_is_an_input_once_the_user_edits_it(name):
    code = f"""
        import os
        def f():
            lines = open({name!r}).readlines() if os.path.exists({name!r}) else []
            open({name!r}, "a").write("1\\n")
            return len(lines)
    """
    write({"m.py": code})
    assert [results("m.py:f", TWO) for _ in range(2)] == [([0, 0], 0), ([0, 0], 2)]
    assert Path(name).read_text() == "1\n" * 2
    Path(name).write_text("0\n" * 10)
    assert results("m.py:f", TWO) == ([10, 10], 0)
    assert Path(name).read_text() == "0\n" * 10 + "1\n" * 2


def test_file_that_was_overwritten_once_is_named_when_a_listing_lacks_it():
    write({"m.py": "def f(): return open('demand.csv', 'w').write('1')", "demand.csv": "0"})
    results("m.py:f")
    write({"m.py": "import glob\ndef f(): return len(glob.glob('*.csv'))", "demand.csv": "42"})
    assert "inputs=[demand.csv]" in run("m.py:f").results.all_runs.error[0]
    assert results("m.py:f", "inputs=[demand.csv]") == ([1], 0)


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
    assert Path("runs.log").read_text() == before + "run\n" * 3
