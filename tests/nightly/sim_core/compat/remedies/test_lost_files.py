"""Files and MLflow runs that 0.2.0 could destroy, and where they can be found again."""

from pathlib import Path

import pytest
from mlflow import MlflowClient
from mlflow.entities import ViewType

from tests.nightly.sim_core.compat.remedies.commands import ONCE, today
from tests.support.commands.projects import write

OF_OLD = "tags.`quorumlab.experiment` = 'old'"


def texts_in(folder):
    return [file.read_text() for file in Path(folder).rglob("*") if file.is_file()]


def test_stored_version_has_the_protected_file_that_a_run_replaced(v020):
    model = """
        import os

        def f():
            with open("new.tmp", "w") as file:
                file.write("of the run")
            os.replace("new.tmp", "notes.txt")
            return {"y": 1}
    """
    write({"m.py": model, "notes.txt": "mine"})
    Path("notes.txt").chmod(0o400)
    v020(f"run --model m.py:f {ONCE}")
    assert Path("notes.txt").read_text() == "of the run"
    today("status")
    assert "mine" in texts_in("workspace/versions/files")


def test_replaced_has_an_output_that_a_run_overwrote(v020):
    model = """
        from pathlib import Path

        def f():
            if not Path("out.txt").exists():
                Path("out.txt").write_text("%s")
            return {"y": 1}
    """
    for text in ("first", "second"):
        write({"m.py": model % text})
        v020(f"run --model m.py:f {ONCE} experiment.name={text}")
    assert Path("out.txt").read_text() == "second"
    today("status")
    assert texts_in("workspace/replaced") == ["first"]


@pytest.mark.parametrize("is_restored", [False, True])
def test_publish_rebuilds_the_runs_that_a_colleague_deleted(v020, tmp_path, is_restored):
    def runs(view=ViewType.ACTIVE_ONLY):
        groups = [each.experiment_id for each in client.search_experiments()]
        return client.search_runs(groups, OF_OLD, view)

    def notes(y):
        return [run.data.tags.get("note") for run in runs() if run.data.metrics.get("y") == y]

    write({"m.py": "def f(x=1): return {'y': x}"})
    address = f"sqlite:///{tmp_path / 'shared.db'}"
    command = f"run --model m.py:f {ONCE} tracking=mlflow_server tracking.uri={address}"
    v020(f"{command} parameters.x=1")
    client = MlflowClient(address)
    for run in runs():
        client.set_tag(run.info.run_id, "note", "mine")
    v020(f"{command} parameters.x=2 workspace=../theirs")
    assert (notes(1), len(notes(2))) == ([], 1)
    for run in runs(ViewType.DELETED_ONLY) if is_restored else []:
        client.restore_run(run.info.run_id)
    today("publish old")
    today("publish old --workspace ../theirs")
    assert (notes(1), len(notes(2))) == (["mine" if is_restored else None], 1)
    today(f"{command} parameters.x=2 workspace=../theirs experiment.replicates=2")
    assert (notes(1), len(notes(2))) == (["mine" if is_restored else None], 1)
