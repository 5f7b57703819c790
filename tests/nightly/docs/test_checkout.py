"""The commands that install quorumlab or work on a checkout. They download packages."""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from tests.support.commands.shell import Shell, copy_checkout
from tests.support.docs.pages import README, ROOT, blocks_of, text_of

pytestmark = [pytest.mark.timeout(3_600), pytest.mark.usefixtures("package_index")]
DOCS = ROOT / "docs"
TARGETS = re.findall(r"`make (\S+)`", text_of(DOCS / "reference" / "commands.md"))
COLLECT = "export PYTEST_ADDOPTS=--collect-only"
"""Targets that start tests only collect them. Otherwise this file would run itself."""
ACTIVATE = "source .venv/bin/activate"
ALONE = "orchestrator=none tracking=off output.plots=false"


@pytest.fixture(scope="module")
def shell(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    made = copy_checkout(tmp_path_factory.mktemp("checkout"))
    made.run("git init && git add .")
    yield made
    shutil.rmtree(made.folder)  # several GB


def test_first_commands_of_the_readme_print_its_verdicts(shell: Shell) -> None:
    (setup,) = (block.text for block in blocks_of(README) if block.text.startswith("make run"))
    output = shell.run(f"{COLLECT}\n{setup}\ncommand -v quorumlab")
    assert "five-vote is worse" in output
    assert output.endswith(f"{shell.folder}/.venv/bin/quorumlab\n")


def test_pip_installs_all_that_the_first_experiment_needs(shell: Shell) -> None:
    (install,) = re.findall(r"`(pip install .+?)`", text_of(README))
    output = shell.run(f"""
        mkdir -p workspace
        python -m venv --without-pip workspace/own
        source workspace/own/bin/activate
        python -m ensurepip --default-pip
        {install}
        cd workspace/own
        bin/quorumlab run +study=quickstart
    """)
    assert "five-vote is worse" in output


def test_configuration_files_of_the_guides_work(shell: Shell, tmp_path: Path) -> None:
    def save(page: str, path: Path, language: str = "yaml") -> None:
        blocks = [b for b in blocks_of(DOCS / page) if Path(b.file or path).name == path.name]
        text = next(b.text for b in blocks if b.language == language)
        path.write_text(text)

    save("guides/sweep.md", shell.folder / "conf/study/service.yaml")
    save("tutorial/first-experiment.md", tmp_path / "queue_model.py", "python")
    save("tutorial/your-own-model.md", tmp_path / "epidemic.py", "python")
    save("built-in/traffic.md", tmp_path / "firewall.yaml")
    rows = (f"{n % 7},{n % 11},{n % 13},1,{'accept' if n % 9 else 'drop'}" for n in range(9_000))
    (tmp_path / "log.csv").write_text("\n".join(rows))
    output = shell.run(f"""
        make setup
        {ACTIVATE}
        cd {tmp_path}
        quorumlab run --model queue_model.py:simulate +study=service {ALONE}
        quorumlab init --model epidemic.py:Epidemic
        quorumlab run model=epidemic simulation.steps=20 {ALONE}
        quorumlab run model=network traffic=table traffic.path=log.csv \
            traffic.catalogue=firewall.yaml --dry-run
    """)
    (study,) = tmp_path.glob("workspace/experiments/service-*/summary.json")
    points = json.loads(study.read_text())["points"]
    assert [(p["label"], p["n"], p["point"]["parameters.spread"]) for p in points] == [
        ("usual", 30, 1),
        ("steady", 30, 0.5),
        ("steadier", 30, 0.25),
    ]
    registered = yaml.safe_load((tmp_path / "conf/model/epidemic.yaml").read_text())
    assert registered["program"] == "epidemic.py:Epidemic"
    assert "recognised as Our firewall" in output
    benign, dropped = re.search(r"([\d,]+) benign, ([\d,]+) drop", output).groups()
    warm_up = re.search(r"([\d,]+) additional benign rows", output)[1]
    benign, dropped, warm_up = (int(n.replace(",", "")) for n in (benign, dropped, warm_up))
    assert (benign + warm_up, dropped) == (8_000, 1_000)  # every ninth row above


@pytest.mark.parametrize(
    "script",
    [
        "docs/write_commands.py",
        "docs/write_configuration.py",
        "docs/write_errors.py",
        "docs/write_real_data.py",
        "-m docs.write_laws auroc",
    ],
)
def test_script_writes_its_page_unchanged(
    script: str, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    shell = copy_checkout(tmp_path)
    if "real_data" in script:
        shell.environment["QUORUMLAB_DATA"] = str(request.getfixturevalue("data_folder"))
    shell.run(f"python {script}")
    for part in ("reference", "built-in"):
        shell.run(f"diff -r docs/{part} {DOCS / part}")


# Any target after clean-venv would install all packages again.
@pytest.mark.parametrize("target", sorted(TARGETS, key=lambda target: target == "clean-venv"))
def test_make_target_works(shell: Shell, target: str) -> None:
    if target == "planted-faults":
        shell.require("hash bwrap")
    collect = COLLECT if target.startswith(("test", "soak")) else ""
    # These targets install system packages before they collect. CI and a nightly job run them for real.
    options = "--dry-run" if target in ("test-containers", "test-windows") else ""
    shell.run(f"{collect}\nmake {options} {target} SCHEDULES=2 FAULTS=1 MODELS=2 SEQUENCES=2")
