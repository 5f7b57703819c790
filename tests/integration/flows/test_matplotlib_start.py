"""What can keep Matplotlib from starting: the backend of a Jupyter kernel, and its settings file."""

import os
import subprocess
import sys

import pytest

from tests.support.commands.projects import ran, write

BACKEND = "inline_of_the_kernel"
MODEL = """
import os

def f(seed=0):
    return {"is_agg": int(os.environ["MPLBACKEND"] == "Agg")}
"""


@pytest.mark.nightly
def test_python_m_quorumlab_draws(tmp_path):
    (tmp_path / "pandas.py").write_text("raise SystemExit('no import finds this file')")
    (tmp_path / "r.csv").write_text("load,seed,wait\n1,0,2\n1,1,3\n2,0,5\n2,1,7\n")
    arguments = "plot r.csv --point load --seed seed --x load --y wait -o p.png"
    subprocess.run(
        [sys.executable, "-m", "quorumlab", *arguments.split()],
        cwd=tmp_path,
        env=os.environ | {"MPLBACKEND": BACKEND},
        check=True,
    )
    assert (tmp_path / "p.png").read_bytes().startswith(b"\x89PNG")


def test_model_does_not_inherit_it(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("MPLBACKEND", BACKEND)
    write({"m.py": MODEL})
    done = ran("--model", "m.py:f", "experiment.replicates=1")
    assert done.values("is_agg") == [1]


def test_settings_in_utf_16_are_refused_before_the_runs(tmp_path):
    (tmp_path / "m.py").write_text(MODEL)
    (tmp_path / "matplotlibrc").write_text("font.size: 9", "utf-16")
    arguments = "run --model m.py:f experiment.replicates=1 +figures.a.y=is_agg orchestrator=none"
    done = subprocess.run(
        [sys.executable, "-m", "quorumlab", *arguments.split()],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 2
    assert "matplotlibrc cannot be read" in done.stderr
