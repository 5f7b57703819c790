"""The influenza study from PostgreSQL, repeated by a stranger with a wheel in a new environment."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.support.docs.pages import ROOT

FLU = (
    "--model",
    "flu.py:Flu",
    "isolation=none",
    "orchestrator=none",
    "tracking=off",
    "ledger=postgresql",
)
FACTORS = "{parameters.beta: {low: 0.5, high: 4}, parameters.gamma: {low: 0.1, high: 1}}"
STUDY = {
    "fit": ("calibrate.data=observed.csv", f"calibrate.factors={FACTORS}", "calibrate.runs=400"),
    "policies": (
        "design=table",
        "design.path=scenarios.csv",
        "uncertainty.table=fit",
        "experiment.replicates=5",
    ),
    "inputs": ("design=saltelli", f"design.factors={FACTORS}", "design.samples=8"),
}


@pytest.mark.timeout(1800)
@pytest.mark.usefixtures("package_index")
def test_stranger_repeats_and_extends_the_study(program, postgres, tmp_path_factory):
    shutil.copytree(ROOT / "docs/examples/flu", program.folder, dirs_exist_ok=True)
    program.environment["QUORUMLAB_LEDGER_URL"] = postgres.create()
    for name, settings in STUDY.items():
        done = program.run("run", *FLU, f"experiment.name={name}", "simulation.steps=14", *settings)
        assert done.returncode == 0, done.stderr
    home = tmp_path_factory.mktemp("stranger")
    assert program.run("archive", "policies", "inputs", str(home / "study.zip")).returncode == 0
    shutil.rmtree(program.folder)
    kept = {
        k: v
        for k, v in os.environ.items()
        if not k.startswith(("QUORUMLAB_", "XDG_", "PYTHONPATH"))
    }
    uv = shutil.which("uv") or str(ROOT / ".uv/bin/uv")

    def shell(*command, **variables):
        done = subprocess.run(
            command, cwd=home, env=kept | variables, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    shell(sys.executable, "-m", "build", "--wheel", "--no-isolation", "-o", "dist", str(ROOT))
    shell(uv, "venv", "--python", sys.executable, "tools")
    (wheel,) = (home / "dist").iterdir()
    shell(uv, "pip", "install", "--python", "tools/bin/python", f"{wheel}[all]")
    quorumlab, elsewhere = str(home / "tools/bin/quorumlab"), {"HOME": str(home)}
    said = shell(quorumlab, "reproduce", "study.zip", "study", "--install", "--yes", **elsewhere)
    assert said.splitlines()[-1].startswith("identical")
    more = ("resume", "policies", "experiment.replicates=8", "--workspace", "study/workspace")
    assert "24 of 24 runs finished (15 reused)" in shell(quorumlab, *more, **elsewhere)
