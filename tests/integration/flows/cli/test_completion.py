"""Tab completion, through the script that bash runs."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.commands.inline import call
from tests.support.commands.projects import write

SCRIPT = """
eval "$(quorumlab -sc install=bash)"
complete -p quorumlab > /dev/null || exit 1
for COMP_LINE in "$@"; do
    typed=($COMP_LINE)
    COMP_CWORD=$((${#typed[@]} - 1))
    hydra_bash_completion
    echo "${COMPREPLY[*]}"
done
"""
EXPECTED = {
    "quorumlab comp": "compare",
    "quorumlab compare x --base": "--baseline",
    "quorumlab run +study=quicks": "+study=quickstart",
    "quorumlab run -m topology=ring,lattice detector=mah": "detector=mahalanobis",
    "quorumlab run adversary=colluder adversary.sha": "adversary.share=",
}


@pytest.mark.nightly
def test_commands_options_choices_and_keys_are_completed(tmp_path: Path) -> None:
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    environment = os.environ | {"PATH": path, "QUORUMLAB_WORKSPACE": str(tmp_path)}
    command = ["bash", "-c", SCRIPT, "bash", *EXPECTED]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
    assert (done.stdout.splitlines(), done.stderr) == (list(EXPECTED.values()), "")


SHOP = """
def shop(tills=1, speed=1.5, seed=0):
    return {"wait": 30 / (tills * speed) + seed % 3}
"""


@pytest.fixture
def _shop(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"shop.py": SHOP})


def suggestions(line, monkeypatch):
    monkeypatch.setenv("COMP_LINE", line)
    return call("--shell-completion", "query=bash").out.split()


@pytest.mark.usefixtures("_shop")
def test_project_offers_its_parameters_and_studies_in_place_of_the_network(monkeypatch):
    assert call("init", "--model", "shop.py:shop").code == 0
    files = set(Path().rglob("*"))
    shown = call("run", "--help").out
    assert all(word in shown for word in ("parameters.tills=1", "parameters.speed=1.5", "example"))
    assert not any(word in shown for word in ("adversary=", "quickstart"))
    assert "adversary=" in call("run", "model=network", "--help").out
    assert suggestions("quorumlab run -m parameters.t", monkeypatch) == [
        "parameters.tills=",
        "parameters.speed=",
    ]
    assert suggestions("quorumlab run +study=", monkeypatch) == ["+study=example"]
    assert set(Path().rglob("*")) == files


@pytest.mark.usefixtures("_shop")
def test_help_describes_the_named_model_or_says_why_it_cannot(monkeypatch):
    assert "parameters.tills=1" in call("run", "--model", "shop.py:shop", "--help").out
    line = "quorumlab run --model 'shop.py:shop' parameters.tills=1,2 parameters."
    assert "parameters.speed=" in suggestions(line, monkeypatch)
    write({"shop.py": "import no_such_library"})
    done = call("run", "--help", "--model", "shop.py:shop", columns=300)
    assert (done.code, "They are not known" in done.out) == (0, True)


@pytest.mark.parametrize(
    ("model", "expected"),
    [
        ("'sh sim.sh --rate {rate}'", ["parameters.rate="]),
        ("script.py", ["parameters.BEDS="]),
        ("stepped.py:Town", ["parameters.size="]),
    ],
)
def test_completion_does_not_run_the_model(model, expected, tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    mark = f"__import__('os').system('touch {tmp_path}/ran')"
    write(
        {
            "sim.sh": f"touch {tmp_path}/ran",
            "script.py": f"BEDS = 3\n{mark}\nprint('wait:', BEDS)",
            "stepped.py": f"class Town:\n    running = True\n    def __init__(self, size=2): {mark}\n    def step(self): pass",
        }
    )
    assert suggestions(f"quorumlab run --model {model} parameters.", monkeypatch) == expected
    assert call("run", "--model", "sh sim.sh", "--help").code == 0
    assert not (tmp_path / "ran").exists()
