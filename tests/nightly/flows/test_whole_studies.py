"""A study with parts after a kill, from a form, on a schedule and from its archive."""

import shutil
from pathlib import Path

import pytest

import quorumlab
from quorumlab.flows.study import study
from quorumlab.flows.sweep import sweep
from tests.integration.flows.conftest import _environment, prefect_here
from tests.integration.flows.test_whole_studies import FILES, POINTS
from tests.support.commands.projects import write
from tests.support.docs.pages import ROOT, blocks_of

__all__ = ["_environment", "prefect_here"]
QUIET = ("orchestrator=none", "tracking=off", "output.plots=false", "experiment.replicates=3")


@pytest.fixture(autouse=True)
def _project(program, monkeypatch):
    monkeypatch.chdir(program.folder)
    monkeypatch.setenv("QUORUMLAB_WORKSPACE", str(program.workspace))
    write(FILES | {"conf/model/link.yaml": "program: link.py:link"})
    file = Path("conf/study/both.yaml")
    file.write_text(file.read_text() + "defaults: [{override /model: link}]\n")


def expect_whole(results):
    means = results.means
    assert results.state == "finished"
    assert means["got"].tolist() == [size * tries for size, tries, _ in POINTS]
    assert means["part"].tolist()[1:3] == ["grid+lossy", "grid"]
    assert "used rises with size" in results.answer


def test_kill_and_archive(program, tmp_path_factory):
    arguments = ("run", "+study=both", *QUIET, "experiment.name=both", "executor=processes")
    program.kill_at("commit.after", 2, *arguments)
    assert program.run("resume", "both").returncode == 0
    expect_whole(quorumlab.load("both"))
    archive = tmp_path_factory.mktemp("elsewhere") / "both.zip"
    assert program.run("archive", "both", str(archive)).returncode == 0
    done = program.run("reproduce", str(archive), str(archive.with_suffix("")), "--yes", "--all")
    assert "identical: all 27" in done.stdout, done.stdout + done.stderr
    expect_whole(quorumlab.load("both", workspace=archive.with_suffix("") / "workspace"))


@pytest.mark.usefixtures("prefect_here")
def test_form_schedule_and_mlflow(monkeypatch):
    from mlflow import MlflowClient

    monkeypatch.setenv("QUORUMLAB_OVERRIDES", "executor=inline output.plots=false")
    sweep(study="both")
    study("both")
    names = quorumlab.experiments()["name"]
    assert len(names) == 2
    for name in names:
        expect_whole(quorumlab.load(name))
    (database,) = Path("workspace").rglob("mlflow.db")
    client = MlflowClient(f"sqlite:///{database.absolute()}")
    runs = client.search_runs([each.experiment_id for each in client.search_experiments()])
    parts = {run.data.params.get("part") for run in runs}
    assert parts == {None, "grid", "lossy", "grid+lossy", "control"}


def test_cached_input_works_with_workers_reuse_and_archives(program, tmp_path_factory):
    (recipe,) = (b for b in blocks_of(ROOT / "docs/guides/speed.md") if b.file == "cascade.py")
    write({recipe.file: recipe.text})
    home = tmp_path_factory.mktemp("home")
    program.environment["HOME"] = str(home)
    command = ("run", "-m", "--model", "cascade.py:simulate", "ignore=[cascade-cache/]", *QUIET)
    first = program.run(*command, "parameters.threshold=0.2,0.4,0.6", "executor=processes")
    assert "warning" not in first.stdout + first.stderr
    assert len(list(home.rglob("output.pkl"))) == 4, "for three replicates, and the trial of seeds"
    shutil.rmtree(home / ".cache" / "cascade-cache")
    write({"plot.py": "print()"})
    more = program.run(*command, "parameters.threshold=0.2,0.4,0.6,0.8", "experiment.name=more")
    assert "(9 reused)" in more.stdout
    archive = home / "more.zip"
    assert "runs need" not in program.run("archive", "more", str(archive)).stdout
    shutil.rmtree(home / ".cache" / "cascade-cache")
    done = program.run("reproduce", str(archive), str(home / "copy"), "--yes", "--all")
    assert "identical: all 12" in done.stdout, done.stdout + done.stderr
