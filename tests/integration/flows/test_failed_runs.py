"""A run without a result keeps what it printed and wrote, and `logs` shows it."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

import quorumlab
from tests.support.commands.inline import QUICK, call

MODEL = """\
import os, re, sys

def solve():
    re.match("(a+)+b", "a" * 99)

def simulate(mode="raises", seed=0):
    print("[bold]first[/] \\x1b[31mline\\x1b[0m")
    print("line\\n" * 300)
    with open("state.txt", "w") as file:
        file.write(mode)
    if mode == "large":
        with open("log.txt", "w") as file:
            file.write("x" * 2**24 + "the end")
        print("y" * 2**19)
    if mode == "hangs":
        solve()
    if mode == "killed":
        os.kill(os.getpid(), 9)
    raise ValueError(f"no luck with {seed}")

if __name__ == "__main__":
    simulate(sys.argv[1], int(sys.argv[2]))
"""
COMMAND = f"{sys.executable} mödel.py {{mode}} {{seed}}"


@pytest.fixture
def fail(tmp_path, monkeypatch):
    """Return a function that lets one run fail, and returns its files and what `logs` says."""
    (project := tmp_path / "project").mkdir()
    (project / "mödel.py").write_text(MODEL)
    (project / "state.txt").write_text("the user's")
    monkeypatch.chdir(project)
    monkeypatch.delenv("QUORUMLAB_WORKSPACE", raising=False)

    def run(*overrides, model="mödel.py:simulate"):
        quick = [f"{key}={value}" for key, value in QUICK.items()]
        done = call(
            "run",
            "--model",
            model,
            "experiment.name=e",
            "experiment.seeds=[42]",
            *quick,
            *overrides,
        )
        assert done.code == 1, done
        assert (project / "state.txt").read_text() == "the user's"
        results = quorumlab.load("e")
        (key,) = results.runs["run_id"]
        return results.files(key), call("logs", key[:6]).out

    return run


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("model", "isolation"),
    [("mödel.py:simulate", "process"), (COMMAND, "null")],
    ids=["function", "command"],
)
def test_a_run_that_hangs_in_compiled_code_keeps_its_stack(fail, model, isolation):
    files, said = fail(
        "parameters.mode=hangs", "limits.max_seconds=3", f"isolation={isolation}", model=model
    )
    assert f"{Path.cwd()}/mödel.py:4 in solve: re.match(" in said
    assert said.index("in simulate") < said.index("in solve")
    assert "sim_core/model_process" not in said
    assert "[bold]first[/] line\nline" in said
    assert files["written/state.txt"].read_text() == "hangs"


def test_a_killed_run_keeps_its_files_until_the_experiment_is_deleted(fail):
    files, said = fail("parameters.mode=killed")
    assert "because memory ran out" in said
    assert files["printed.txt"].read_text().count("line") == 301
    assert files["written/state.txt"].read_text() == "killed"
    (notes := files["printed.txt"].with_name("notes.txt")).write_text("mine")
    assert call("clean", "e", "--yes").code == 0
    assert [path for path in (*files.values(), notes) if path.exists()] == [notes]


def test_what_is_kept_has_a_limit(fail):
    files, said = fail("parameters.mode=large")
    assert "output, the last 256 KiB" in said
    assert files["printed.txt"].stat().st_size == 256 * 1024
    assert files["ends/log.txt"].read_text() == "the end".rjust(256 * 1024, "x")
    assert "written/log.txt" in files["not_kept.txt"].read_text()
    assert files["written/state.txt"].read_text() == "large"


@pytest.mark.nightly
def test_the_printed_command_stops_the_debugger_at_the_error(fail):
    _, said = fail()
    debugged = subprocess.run(
        ["sh", "-c", said.splitlines()[-1]],
        input="p seed * 2, mode\nquit\n",
        env=os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.defpath}"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert debugged.returncode == 1, "the run has failed again"
    assert "(84, 'raises')" in debugged.stdout
