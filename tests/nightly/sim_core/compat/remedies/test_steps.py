"""The steps of an upgrade with services and servers, and the way back."""

import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from alembic.command import downgrade
from mlflow import MlflowClient, MlflowException
from mlflow.store.db.utils import _get_alembic_config, _verify_schema
from sqlalchemy import NullPool, create_engine

from tests.nightly.sim_core.compat.remedies.commands import ONCE, today, values, words_of
from tests.support.commands.installed import install, wheel
from tests.support.commands.program import Program, call_prefect, prefect_server
from tests.support.commands.projects import write
from tests.support.commands.shell import Shell
from tests.support.docs.pages import ROOT
from tests.support.services.ports import free_port
from tests.support.services.workspace_services import Services

__all__ = ["wheel"]
MODEL = {"m.py": "def f(x=7): return {'y': x}"}
RUN = f"run --model m.py:f {ONCE}"
REGISTER = ("-m", "quorumlab.flows.services.register")
WORKER = {"QUORUMLAB_OVERRIDES": "executor=inline tracking=off validation=off output.plots=false"}
OBSOLETE_FIELD = "shares_of_liars"
"""The form `sweep` of 0.5.0 has it, and that of today does not."""
KILLED = """
import os
from quorumlab.flows.cli.main import main
from quorumlab.sim_core import fault_points

fault_points.actions.append(lambda point: point == "write.begin" and os.kill(os.getpid(), 9))
main()
"""
RECONCILE = """
from pathlib import Path
from rich.console import Console
from quorumlab.flows.cli.commands.reconcile import reconcile_workspace

reconcile_workspace(Path("workspace"), Console(), grace_seconds=0)
"""


def execute(program, *arguments, code=0, **variables):
    """Run a program of this environment, and return all that it said."""
    command = [Path(sys.executable).with_name(program), *arguments]
    done = subprocess.run(command, env=os.environ | variables, capture_output=True, text=True)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


@pytest.fixture
def own_server(tmp_path, monkeypatch):
    """Give programs a Prefect server, and return a function that lists its objects of a kind."""
    (tmp_path / "prefect").mkdir()
    with prefect_server(tmp_path / "prefect") as url:
        monkeypatch.setenv("PREFECT_API_URL", url)
        monkeypatch.setenv("PREFECT_HOME", str(tmp_path / "prefect"))
        monkeypatch.setenv("DO_NOT_TRACK", "true")
        yield lambda kind: call_prefect(f"{url}/{kind}/filter", json={}).raise_for_status().json()


def fields_of(deployment):
    return deployment["parameter_openapi_schema"]["properties"]


def started(program, *names):
    """Start the services, and return them with their deployments, whose schedules are paused."""
    services = Services(program, tuple(f"--{name}-port={free_port()}" for name in names))
    done = services.up()
    assert done.returncode == 0, done.stderr
    deployments = services.ask("POST", "deployments/filter", {}).json()
    for deployment in deployments:
        services.ask("POST", f"deployments/{deployment['id']}/pause_deployment")
    return services, {each["name"]: each for each in deployments}


@pytest.mark.timeout(3600)
@pytest.mark.usefixtures("v030")  # skips without the history
@pytest.mark.usefixtures("package_index")
def test_pull_and_setup_upgrade_a_checkout(tmp_path):
    """It downloads packages."""
    write(MODEL)
    shell = Shell(tmp_path)
    shell.run(f"git clone -q --no-checkout {ROOT} checkout")
    shell.run("cd checkout; git checkout -q -b release cb6c1a75; make setup")
    command = f"cd project; ../checkout/.venv/bin/quorumlab {shlex.join(words_of(RUN))}"
    assert "(0 reused)" in shell.run(command)
    shell.run(f"cd checkout; git pull --ff-only {ROOT} HEAD; make setup")
    assert "(1 reused)" in shell.run(command)
    assert Path("workspace/ledger.schema-9.db").exists()
    assert values("y") == [7]


@pytest.mark.usefixtures("v030")
@pytest.mark.usefixtures("package_index")
def test_pip_upgrades_an_installed_release(wheel, tmp_path):
    write(MODEL)
    shell = Shell(tmp_path)
    shell.run(f"""
        mkdir release; git -C {ROOT} archive cb6c1a75 | tar -x -C release
        python -m build --wheel --no-isolation --outdir old release
    """)
    program = install(tmp_path / "old/quorumlab-0.3.0-py3-none-any.whl", tmp_path, "all")
    program.folder = Path.cwd()
    assert "(0 reused)" in program.run(*words_of(RUN)).stdout
    shell.run(f"python -m pip --python environment install '{wheel}[all]'")
    assert "(1 reused)" in program.run(*words_of(RUN)).stdout
    assert Path("workspace/ledger.schema-9.db").exists()
    assert values("y") == [7]


@pytest.mark.timeout(1200)
def test_down_and_up_renew_the_deployments_and_start_the_shared_ray(v050, project):
    """The `up` of releases before 0.5.0 makes outside requests, so no test may start it."""
    write(MODEL)
    old, new = (
        Program(project, WORKER | {"PYTHONPATH": str(v050.package)}),
        Program(project, WORKER),
    )
    try:
        services, before = started(old, "prefect", "mlflow", "dashboard", "ray")
        assert OBSOLETE_FIELD in fields_of(before["sweep"])
        assert old.run("down").returncode == 0

        services, after = started(new, "prefect", "mlflow", "dashboard", "ray")
        assert after["sweep"]["id"] == before["sweep"]["id"]
        assert OBSOLETE_FIELD not in fields_of(after["sweep"])
        done = new.run(
            *words_of(f"{RUN} executor=auto executor.min_nodes=1 experiment.replicates=4")
        )
        assert "shared through quorumlab up" in " ".join(done.stdout.split()), done
        assert values("y") == [7] * 4

        flow = "import prefect; prefect.flow(lambda: 1, flow_run_name='mine', name='own')()"
        server = {
            "PREFECT_API_URL": services.entries["Prefect"]["address"],
            "PREFECT_API_AUTH_STRING": ":".join(services.password),
            "PREFECT_HOME": str(project.parent / "prefect"),
            "DO_NOT_TRACK": "true",
        }
        execute("python", "-c", flow, **server)
        wanted = {"flow_runs": {"name": {"any_": ["mine"]}}}
        (run,) = services.ask("POST", "flow_runs/filter", wanted).json()
        assert run["state_type"] == "COMPLETED"
    finally:
        new.run("down")


def test_register_renews_the_deployments_of_an_own_server(v050, own_server, tmp_path, monkeypatch):
    def form():
        (found,) = (each for each in own_server("deployments") if each["name"] == "sweep")
        return fields_of(found)

    write(MODEL | {"conf/model/mine.yaml": "program: m.py:f"})
    execute("python", *REGISTER, PYTHONPATH=str(v050.package))
    assert OBSOLETE_FIELD in form()
    execute("python", *REGISTER)
    assert OBSOLETE_FIELD not in form()

    monkeypatch.chdir(shutil.copytree(".", tmp_path / "moved"))
    assert "--replace" in execute("python", *REGISTER, code=2)
    execute("python", *REGISTER, "--replace")
    assert own_server("work_pools")[0]["description"].endswith(str(tmp_path / "moved"))


def test_unfinished_flow_run_of_0_2_must_be_deleted(v020, own_server):
    def state():
        return {each["id"]: each["state_type"] for each in own_server("flow_runs")}[run["id"]]

    write(MODEL)
    command = words_of(f"{RUN} orchestrator=prefect")
    execute("python", "-c", KILLED, *command, code=-9, PYTHONPATH=str(v020.package))
    (run,) = own_server("flow_runs")
    execute("python", "-c", RECONCILE)
    assert (values("y"), state()) == ([7], "RUNNING")
    execute("prefect", "flow-run", "cancel", run["id"])
    assert state() == "CANCELLING"
    execute("prefect", "flow-run", "delete", run["id"])
    assert own_server("flow_runs") == []


def test_form_of_0_1_takes_a_file_name_once_it_is_a_choice(v010, own_server):
    def submit(name, **more):
        form = f"sweep('{name}', model='mine', parameters={{'file': ['b.csv']}}, replicates=1)"
        source = f"from quorumlab.flows.sweep import sweep; {form}"
        return execute("python", "-c", source, **WORKER, **more)

    model = "# @package _global_\ndefaults: [external]\nparameters: {file: a.csv}"
    model += f"\nprogram: {Path.cwd()}/m.py:f"
    write({"m.py": "def f(file): return {'y': int(open(file).read())}", "a.csv": "1", "b.csv": "2"})
    write({"conf/model/mine.yaml": model, v010.package / "quorumlab/conf/model/mine.yaml": model})
    submit("old", PYTHONPATH=str(v010.package))
    assert values("y") == [2]
    assert "choices" in submit("refused", code=1)
    write({"conf/model/mine.yaml": f"{model}\nchoices: {{file: [b.csv]}}"})
    submit("new")
    assert values("y", "new") == [2]


def test_mlflow_database_keeps_its_runs_through_its_upgrade(v030, tmp_path):
    """All releases have today's MLflow, so the database is set back by one revision."""
    write(MODEL)
    address = f"sqlite:///{tmp_path / 'shared.db'}"
    v030(f"{RUN} tracking=mlflow_server tracking.uri={address}")
    downgrade(_get_alembic_config(address), "-1")
    with pytest.raises(MlflowException, match="out-of-date database schema"):
        _verify_schema(engine := create_engine(address, poolclass=NullPool))
    execute("mlflow", "db", "upgrade", address, MLFLOW_DISABLE_TELEMETRY="true")
    _verify_schema(engine)
    today("publish old")
    client = MlflowClient(address)
    runs = client.search_runs([each.experiment_id for each in client.search_experiments()])
    assert [run.data.metrics["y"] for run in runs if "y" in run.data.metrics] == [7]


@pytest.mark.parametrize("release", ["v020", "v030"])
def test_release_opens_only_the_file_that_the_migration_has_kept(release, request):
    old = request.getfixturevalue(release)
    write(MODEL)
    old(RUN)
    today("status")
    assert "newer version" in old("status old", code=2)
    (kept,) = Path("workspace").glob("ledger.schema-*.db")
    kept.replace("workspace/ledger.db")
    assert "ledger verified" in old("verify old")


def test_release_opens_only_the_dump_of_a_migrated_postgresql(v030, postgres):
    write(MODEL)
    url = postgres.create().replace("+psycopg", "")
    v030(f"{RUN} ledger=postgresql ledger.url={url}")
    dump = subprocess.check_output(["pg_dump", url])
    today("status")
    assert "newer version" in v030("status old", code=2)
    empty = b"DROP SCHEMA public CASCADE; CREATE SCHEMA public;"
    subprocess.run(["psql", "--set=ON_ERROR_STOP=1", url], input=empty + dump, check=True)
    assert "ledger verified" in v030("verify old")
