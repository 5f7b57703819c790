"""What a user does on Windows. These tests run in Windows' own Python: `make test-windows` uses Wine.

They start real commands in a folder with a space and an accent, and use none of the other tests' fixtures.
"""

import json
import random
import re
import subprocess
import sys
import tempfile
import textwrap
import time
import zipfile
from pathlib import Path

import psutil
import pytest

pytestmark = pytest.mark.skipif(sys.platform != "win32", reason="needs Windows")
QUORUMLAB = (sys.executable, "-P", "-m", "quorumlab.flows.cli.main")
ALONE = ("orchestrator=none", "tracking=off", "validation=off", "output.plots=false")
QUICK = (*ALONE, "executor=inline", "check_seed=false", "output.tables=false")
SHOP = """
    import random
    CALLS = []
    def f(a=1, seed=0):
        CALLS.append(1)
        log = open("out.csv", "w")
        log.write(f"a\\n{a}\\n")
        print("\\u03bb")
        rate = int(open("data/rate.csv").read())
        return {"y": a * rate + random.Random(seed).random(), "calls": len(CALLS)}
"""
WALK = """
    import os, pathlib, random, subprocess, sys, time
    class Walk:
        def __init__(self, seed=0):
            self.rng, self.place, self.n = random.Random(seed), 0.0, 0
        def step(self):
            self.n += 1
            self.place += self.rng.random()
            with open("steps.txt", "a") as file:
                file.write(f"{self.n}\\n")
            if self.n == 25 and os.environ.get("HALT"):
                subprocess.Popen([sys.executable, "-c", "import time; time.sleep(600)"])
                pathlib.Path(os.environ["HALT"]).touch()
                time.sleep(600)
        def metrics(self):
            return {"place": self.place}
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    (project := tmp_path / "Zoë's models").mkdir()
    monkeypatch.chdir(project)
    monkeypatch.delenv("QUORUMLAB_WORKSPACE", raising=False)


def write(files):
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(textwrap.dedent(text), "utf-8")


def start(*words):
    """The output goes to a file, because a service of Wine may keep a pipe open."""
    log = tempfile.TemporaryFile("w+", errors="replace")  # noqa: SIM115 - `said_by` closes it
    process = subprocess.Popen(
        [*QUORUMLAB, *words], stdin=subprocess.DEVNULL, stdout=log, stderr=log
    )
    process.log = log
    return process


def said_by(process, code=0):
    process.wait(timeout=600)
    with process.log as log:
        log.seek(0)
        said = " ".join(log.read().split())
    assert process.returncode == code, said
    return said


def command(*words, code=0):
    return said_by(start(*words), code)


def values(name, metric):
    summary = json.loads(Path("workspace/experiments", name, "summary.json").read_bytes())
    return [run["metrics"][metric] for run in summary["runs"]]


def written(name, file):
    paths = Path("workspace/experiments", name).glob(f"files/*/*/{file}")
    return [path.read_text() for path in sorted(paths)]


def wait_for(condition, seconds=120):
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.2)


def test_ci_sweep_by_two_commands_at_once_and_after_an_edit_of_its_data():
    write({"shop.py": SHOP, "data/rate.csv": "3"})
    sweep = ("run", "-m", "--model", "shop.py:f", "parameters.a=1,2", "experiment.seeds=[5,6,7]")
    both = [start(*sweep, *ALONE, "experiment.name=first") for _ in range(2)]
    assert sum("(6 reused)" in said_by(each) for each in both) == 1
    draws = [random.Random(seed).random() for seed in (5, 6, 7)]
    assert values("first", "y") == [3 * a + draw for a in (1, 2) for draw in draws]
    assert values("first", "calls") == [1] * 6
    assert written("first", "out.csv") == ["a\n1\n"] * 3 + ["a\n2\n"] * 3
    assert not Path("out.csv").exists()
    write({"data/rate.csv": "5"})
    assert "data/rate.csv changed" in command(*sweep, *QUICK, "experiment.name=second")
    assert values("second", "y") == [5 * a + draw for a in (1, 2) for draw in draws]


def test_ci_killed_command_leaves_no_process_and_is_resumed(tmp_path, monkeypatch):
    write({"walk.py": WALK})
    keys = "experiment.seeds=[3]", "simulation.steps=40", "checkpoint.every=10", "check_seed=false"
    with monkeypatch.context() as halting:
        halting.setenv("HALT", str(tmp_path / "halted"))
        process = start("run", "--model", "walk.py:Walk", "experiment.name=walk", *keys, *ALONE)
    wait_for((tmp_path / "halted").exists)
    wait_for(lambda: any(Path("workspace/checkpoints").glob("[!.]*")))
    descendants = psutil.Process(process.pid).children(recursive=True)
    process.kill()
    process.wait()
    assert len(descendants) >= 3
    assert psutil.wait_procs(descendants, timeout=30)[1] == []
    assert "started over" not in command("resume", "walk")
    rng = random.Random(3)
    assert values("walk", "place") == [sum(rng.random() for _ in range(40))]
    assert written("walk", "steps.txt")[0].split() == list(map(str, range(1, 41)))


def test_readme_with_all_defaults_and_its_archive():
    write({"shop.py": SHOP, "data/rate.csv": "3"})
    keys = "parameters.a=1,2,3", "experiment.replicates=3", "experiment.name=shop"
    said = command("run", "-m", "--model", "shop.py:f", *keys)
    assert ("y rises with a" in said, "ledger valid" in said, "warning" in said) == (
        True,
        True,
        False,
    )
    assert len(list(Path("workspace/mlartifacts").rglob("replicates.csv"))) == 3
    assert "y rises with a" in command("compare", "shop")
    command("plot", "shop", "--x", "a", "--y", "y", "--output", "y.pdf")
    command("archive", "shop", "shop.zip")
    with zipfile.ZipFile("shop.zip") as archive:
        assert any(name.endswith("/data/rate.csv") for name in archive.namelist())
    command("reproduce", "shop.zip", "../copy", "--yes")


def test_script_command_and_program():
    program = """
        import json, sys
        for line in sys.stdin:
            request = json.loads(line)
            print(json.dumps({"done": True, "metrics": {"y": request["parameters"]["a"]}}), flush=True)
    """
    length = "import sys; print('y:', len(sys.argv[1]))"
    write({"script.py": "A = 1\nprint('y:', 2 * A)", "length.py": length, "program.py": program})
    studies = {
        "script": ("script.py", "parameters.A=3,4", [6, 8]),
        "command": ("python length.py {a}", "parameters.a='R&D a|b',c", [7, 1]),
        "program": ("python program.py", "parameters.a=3,4", [3, 4]),
    }
    for name, (model, sweep, expected) in studies.items():
        keys = f"experiment.name={name}", "experiment.replicates=1", "executor=inline", *ALONE
        keys += ("simulation.steps=1",)
        said = command("run", "-m", "--model", model, "--python", sys.executable, sweep, *keys)
        assert (values(name, "y"), "could not be checked" in said) == (expected, False), said


def test_model_runs_in_the_active_environment(tmp_path, monkeypatch):
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "own é"], check=True)
    monkeypatch.setenv("VIRTUAL_ENV", str(tmp_path / "own é"))
    write({"m.py": "import sys\ndef f(seed=0): return {'own': int(sys.prefix.endswith('own é'))}"})
    command("run", "--model", "m.py:f", "experiment.replicates=1", "experiment.name=e", *QUICK)
    assert values("e", "own") == [1]


def test_path_that_is_too_long_gets_advice():
    from quorumlab.sim_core.system.machine.files import reason_for  # Wine itself allows such paths

    refused = FileNotFoundError(2, "The system cannot find the path", "C:\\" + "folder\\" * 40)
    assert "use a folder with a shorter path" in reason_for(refused)


def test_file_beside_the_project_is_found_once_it_is_named():
    model = """
        import os
        def f(seed=0):
            name = os.pardir + os.sep + "etar"[::-1]
            return {"y": int(open(name).read()) if os.path.exists(name) else 0}
    """
    write({"m.py": model, "../rate": "4"})
    words = "run", "--model", "m.py:f", "experiment.replicates=1", *QUICK
    assert "Set inputs=[../rate]" in command(*words, code=1)
    command(*words, "inputs=[../rate]", "experiment.name=named")
    assert values("named", "y") == [4]


@pytest.mark.parametrize(
    "reading",
    [
        "pathlib.Path(shutil.copy2(NAME, work)).read_text()",
        "pathlib.Path(NAME).copy_into(work).read_text()",
        "os.read(msvcrt.open_osfhandle(_winapi.CreateFile(NAME, 2**31, 7, 0, 3, 0, 0), 0), 9)",
    ],
    ids=["copy2", "Path.copy", "CreateFile"],
)
def test_input_that_windows_opens_for_python_is_noticed(reading):
    model = f"""
        import _winapi, msvcrt, os, pathlib, platform, shutil, tempfile
        NAME = "txt.etar/atad"[::-1]
        def f(seed=0):
            platform.machine()
            with tempfile.TemporaryDirectory() as work:
                return {{"y": int({reading})}}
    """
    words = "run", "--model", "m.py:f", "experiment.replicates=1", *QUICK
    write({"m.py": model, "data/rate.txt": "2", "unused.txt": "1"})
    command(*words, "experiment.name=first")
    write({"unused.txt": "2"})
    assert "(1 reused)" in command(*words, "experiment.name=same")
    write({"data/rate.txt": "7"})
    command(*words, "experiment.name=edited")
    assert values("edited", "y") == [7]


def test_file_that_only_resolve_has_looked_for_is_noticed():
    model = """
        import pathlib
        def f(seed=0):
            try:
                return {"y": len(pathlib.Path("txt.pots"[::-1]).resolve(strict=True).name)}
            except FileNotFoundError:
                return {"y": 0}
    """
    words = "run", "--model", "m.py:f", "experiment.replicates=1", *QUICK
    write({"m.py": model})
    command(*words, "experiment.name=without")
    write({"stop.txt": ""})
    command(*words, "experiment.name=with")
    assert values("without", "y") + values("with", "y") == [0, 8]


def test_junction_in_an_old_copy_is_removed_without_its_target():
    import _winapi

    from quorumlab.sim_core.system.folders.temporary import remove

    write({"thesis/text.txt": "mine", "copy/model.py": ""})
    try:
        _winapi.CreateJunction(str(Path("thesis").absolute()), "copy/thesis")
    except OSError:
        pytest.skip("Wine refuses junctions")
    remove("copy")
    assert (Path("copy").exists(), Path("thesis/text.txt").read_text()) == (False, "mine")


@pytest.mark.parametrize("setting", ["executor=ray_local", "executor=slurm", "isolation=fork"])
def test_what_windows_lacks_is_refused(setting):
    write({"m.py": "def f(seed=0): return 1"})
    assert "needs Linux or macOS" in command("run", "--model", "m.py:f", *ALONE, setting, code=2)


def test_form_runs_a_model_while_the_services_are_up():
    from prefect.client.orchestration import SyncPrefectClient  # slow, and only this test needs it

    write({"m.py": "def f(a=1, seed=0): return {'y': 7 * a}"})
    command("init", "--model", "m.py:f")
    try:
        address = re.search(r"Prefect (http\S+)", command("up"))[1]
        login = Path("workspace/prefect.password").read_text().strip()
        with SyncPrefectClient(f"{address}/api", auth_string=login) as prefect:
            (form,) = (each for each in prefect.read_deployments() if each.name == "f")
            started = prefect.create_flow_run_from_deployment(form.id, parameters={"a": 3})
            wait_for(lambda: prefect.read_flow_run(started.id).state.is_final(), seconds=600)
            state = prefect.read_flow_run(started.id).state
    finally:
        command("down")
    assert state.is_completed(), state.message
    (experiment,) = Path("workspace/experiments").iterdir()
    assert set(values(experiment.name, "y")) == {21}
