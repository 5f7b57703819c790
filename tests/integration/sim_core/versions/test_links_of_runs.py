"""What a run has read stays its input, whatever the run does with the names of files."""

from pathlib import Path

import pytest

from quorumlab import load
from tests.support.commands.inline import call
from tests.support.commands.projects import ran, results, write

# The names are computed, so that only watching a run can tell which files it reads.
START = """import os, shutil, subprocess, sys
def read(path):
    with open(path) as file:
        return float(file.read())
def region(n):
    return "../x-" + str(n)
"""
OUTSIDE = "../x-1/a.txt"
LINK = "os.symlink(region(n), 'data'); "
LINK_TO_FILE = "os.symlink(region(n) + '/a.txt', {!r}); "
PICTURE = "name = str(n) + '.p' + 'ng'; y = read(name); os.remove(name); "
CASES = {
    "link to a file": (OUTSIDE, LINK_TO_FILE.format("new.txt") + "y = read('new.txt')"),
    "log behind a link": (
        OUTSIDE,
        "os.symlink('in.txt', 'log.txt'); print(n, file=open('log.txt', 'a')); y = read(region(n) + '/a.txt')",
    ),
    "chain": (OUTSIDE, LINK + "os.symlink('data/a.txt', 'b'); y = read('b')"),
    "removed link": (OUTSIDE, LINK + "y = read('data/a.txt'); os.remove('data')"),
    "two targets": (
        OUTSIDE,
        LINK + "y = read('data/a.txt'); os.remove('data'); n += 1; " + LINK + "read('data/a.txt')",
    ),
    "renamed link": (
        OUTSIDE,
        LINK_TO_FILE.format("new") + "os.replace('new', 'in.txt'); y = read('in.txt')",
    ),
    "link in place of a file": (
        OUTSIDE,
        "read('in.txt'); os.remove('in.txt'); "
        + LINK_TO_FILE.format("in.txt")
        + "y = read('in.txt')",
    ),
    "file before the link": (
        "in.txt",
        "y = read('in.txt'); os.remove('in.txt'); " + LINK_TO_FILE.format("in.txt"),
    ),
    "opened to append": (
        OUTSIDE,
        LINK + "y = read('data/a.txt'); open(region(n) + '/a.txt', 'a').close()",
    ),
    "above the target": (
        OUTSIDE,
        "os.symlink(region(n) + '/sub', 'data'); y = read('data/../a.txt')",
    ),
    "made by a program": (
        OUTSIDE,
        "subprocess.check_call(['ln', '-s', region(n), 'data']); y = read('data/a.txt')",
    ),
    "read by a script": (
        OUTSIDE,
        LINK + "y = float(subprocess.check_output([sys.executable, 'show.py'])); os.remove('data')",
    ),
    "removed picture": ("1.png", PICTURE),
    "replaced picture": ("1.png", PICTURE + "os.symlink('in.txt', name)"),
    "removed neighbour": (
        "../x-1.txt",
        "y = read(region(n) + '.txt'); os.remove(region(n) + '.txt')",
    ),
}


@pytest.fixture(autouse=True)
def _files(project):
    write({OUTSIDE: "3", "../x-1/sub/b.txt": "4", "../x-2/a.txt": "7", "in.txt": "1.00"})
    write({"show.py": "print(open('data/a.txt').read())"})


def write_model(body, at_import=""):
    write({"m.py": f"{START}{at_import}\ndef f(n=1):\n    {body}\n    return y\n"})


def expect_to_be_an_input(file):
    write({file: "3"})
    first = ran("--model", "m.py:f", "experiment.replicates=1", "check_seed=false")
    assert (first.values("result"), "changed while" in first.said) == ([3], False)
    for content, n_executed in (("3", 0), ("50", 1)):
        write({file: content})
        (run,) = ran("--model", "m.py:f", "experiment.replicates=1", "check_seed=false").runs
        assert (run["metrics"]["result"], run["steps_executed"]) == (int(content), n_executed)


@pytest.mark.nightly_except(
    "link to a file",
    "chain",
    "removed link",
    "renamed link",
    "made by a program",
    "removed picture",
)
@pytest.mark.parametrize(("file", "body"), CASES.values(), ids=CASES)
def test_run_is_reused_until_the_file_that_it_has_read_changes(file, body):
    write_model(body)
    expect_to_be_an_input(file)


@pytest.mark.parametrize(
    ("target", "body"),
    [
        ("../x-1/sub", "y = read('mine/../' + chr(97) + '.txt')"),
        ("../x-1", "os.rename('mine', 'data'); y = read('data/a.txt')"),
        ("inner", "os.symlink('../' + region(n), 'mine/data'); y = read('mine/data/a.txt')"),
    ],
    ids=["above it", "renamed", "with a new link in it"],
)
def test_input_is_found_beyond_a_link_of_the_user(target, body):
    write({"inner/.keep": ""})
    Path("mine").symlink_to(target)
    write_model(body)
    expect_to_be_an_input(OUTSIDE)


def test_module_behind_a_link_is_an_input_of_runs_that_read_its_bytecode():
    link = "os.symlink(region(n) + '/rule.py', 'rule.py'); sys.dont_write_bytecode = False; "
    write_model(link + "y = __import__('ru' + 'le').Y")
    for value, n_reused in ((3, 0), (3, 3), (50, 0)):
        write({"../x-1/rule.py": f"Y = {value}"})
        assert results("m.py:f", "experiment.replicates=3") == ([value] * 3, n_reused)


@pytest.mark.parametrize(
    "link",
    ["name = 'new'; os.link", "name = os.path.realpath(region(2)) + '/new'; os.symlink"],
    ids=["hard", "outside the project"],
)
def test_inputs_covers_a_file_behind_a_link_that_is_not_followed(link):
    write_model(
        link + "(os.path.realpath(region(n) + '/a.txt'), name); y = read(name); os.remove(name)"
    )
    for value, n_reused in ((3, 0), (3, 1), (50, 0)):
        write({OUTSIDE: str(value)})
        assert results("m.py:f", f"inputs=[{OUTSIDE}]") == ([value], n_reused)


def test_outside_link_to_the_latest_output_is_no_input():
    steps = [
        "os.chdir(region(2))",
        (
            "for k in (1, 20): print(k, file=open(f'c{k}', 'w')); os.symlink(f'c{k}', 'new'); "
            "os.replace('new', 'last'); y = read('last')"
        ),
    ]
    write_model("\n    ".join(steps))
    assert [results("m.py:f") for _ in range(2)] == [([20], 0), ([20], 1)]


def test_user_may_point_a_link_elsewhere():
    write_model("y = read('mine/' + chr(97) + '.txt')")
    for target, expected in (("../x-1", 3), ("../x-2", 7)):
        Path("mine").unlink(missing_ok=True)
        Path("mine").symlink_to(target)
        assert results("m.py:f") == ([expected], 0)


@pytest.mark.parametrize("isolation", ["fork", "none"])
def test_runs_have_the_link_that_the_import_makes(isolation):
    write_model("y = read('data/a.txt')", at_import="os.symlink(region(1), 'data')")
    for value in (3, 50):
        write({OUTSIDE: str(value)})
        assert results("m.py:f", f"isolation={isolation}") == ([value], 0)


def test_next_experiment_does_not_find_the_link_of_a_run():
    write_model(
        "os.path.exists('new.txt') or " + LINK_TO_FILE.format("new.txt") + "y = read('new.txt')"
    )
    assert results("m.py:f", "parameters.n=1") == ([3], 0)
    assert not Path("new.txt").is_symlink()
    assert results("m.py:f", "parameters.n=2") == ([7], 0)


def test_resumed_run_reads_through_the_link_in_its_checkpoint():
    model = """
class Model:
    t = y = 0
    def step(self):
        self.t += 1
        if self.t == 1:
            os.symlink(region(1), "data")
        if self.t > 8:
            self.y += read("data/a.txt")
    def metrics(self):
        return {"y": self.y}
"""
    write({"m.py": START + model})
    settings = ("--model", "m.py:Model", "experiment.replicates=1", "checkpoint.every=4")
    ran(*settings, "simulation.steps=8")
    (run,) = ran(*settings, "simulation.steps=10", name="longer").runs
    assert (run["resumed_from_step"], run["metrics"]["y"]) == (8, 2 * 3)
    assert call("replay", run["run_id"]).code == 0
    write({OUTSIDE: "50"})
    assert ran(*settings, "simulation.steps=10").values("y") == [2 * 50]
    assert list(load("longer").runs["y"]) == [2 * 3]
