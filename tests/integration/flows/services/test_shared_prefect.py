"""Workspaces that use one Prefect server leave each other's flow runs and deployments alone."""

import sys
from datetime import UTC, datetime, timedelta
from unittest.mock import patch

import psutil
import pytest
from prefect import Flow
from prefect.client.orchestration import get_client
from prefect.client.schemas.actions import WorkPoolCreate
from prefect.client.schemas.filters import FlowRunFilter
from prefect.states import Cancelled, Late, Running
from rich.console import Console
from typer import BadParameter

from quorumlab.dashboard.components import links
from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.launching.flow_run import run_named_as_flow
from quorumlab.flows.prefect_flow import experiment
from quorumlab.flows.recovery.reconcile import reconcile_workspace
from quorumlab.flows.services import register
from quorumlab.flows.services.prefect.heartbeats import AUTOMATION, register_crash_detection
from quorumlab.flows.services.registration.missed_runs import skip_missed_runs
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.system.folders.workspace_identity import provide_identity
from quorumlab.tasks.prefect.flow_run_states import open_records, was_cancelled
from quorumlab.tasks.services.service_processes import PREFECT, Service, start_time, write_services
from quorumlab.tasks.session import ProgressListener
from tests.support.commands.direct import unchecked_plan
from tests.support.commands.inline import QUICK
from tests.support.commands.program import call_prefect
from tests.support.commands.warm import run_process
from tests.support.surface.services import lost_in_deployments

SMALL = ("experiment.name=shared", "experiment.replicates=1", "simulation={nodes: 6, steps: 4}")


@pytest.fixture
def client(prefect_here):
    with get_client(sync_client=True) as made:
        yield made


def test_reconcile_corrects_only_its_own_flow_runs(client, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    folder, quick = tmp_path / "workspace", [f"{key}={value}" for key, value in QUICK.items()]

    def left_running():
        named = unchecked_plan(*compose_experiment([*quick, *SMALL, f"workspace={folder}"]))
        run_named_as_flow(named, ProgressListener())
        ended = FlowRunFilter(name={"any_": ["shared"]}, state={"type": {"any_": ["COMPLETED"]}})
        (run,) = client.read_flow_runs(flow_run_filter=ended)
        client.set_flow_run_state(run.id, Running(), force=True)
        return run.id

    def unlabelled(path):
        parameters = {"name": "shared", "config": {"workspace": path}}
        return client.create_flow_run(experiment, parameters=parameters, state=Running()).id

    def corrected(workspace):
        assert reconcile_workspace(workspace, Console(quiet=True), grace_seconds=0)
        return [run for run in runs if client.read_flow_run(run).state.is_completed()]

    theirs = left_running()
    elsewhere = folder.rename(tmp_path / "on another machine")
    ours = left_running()
    runs = [ours, unlabelled(str(folder)), theirs]
    assert corrected(folder) == [ours]
    assert corrected(elsewhere) == [ours, theirs]


def test_reconcile_knows_the_experiment_of_a_form_and_leaves_a_night_its_verdict(client, tmp_path):
    def running(name, **labels):
        labels = {f"quorumlab.{key}": value for key, value in labels.items()}
        labels["quorumlab.workspace"] = provide_identity(tmp_path).id
        form = Flow(lambda name: None, name=name)
        run = client.create_flow_run(form, parameters={"name": ""}, state=Running())
        client.update_flow_run_labels(run.id, labels)
        return run.id

    form = running("model", experiment="evening")
    running("study", experiment="judged-now", experiment_is_done=True)
    running("sweep")
    (record,) = open_records(tmp_path)
    assert (record.ids, record.experiment) == ((form,), "evening")
    client.set_flow_run_state(form, Cancelled(), force=True)
    assert was_cancelled(tmp_path, "evening")


@pytest.mark.nightly
def test_crash_detection_of_a_colleague_goes_on(client):
    register_crash_detection()
    (before,) = client.read_automations_by_name(AUTOMATION)
    register_crash_detection()
    assert [each.id for each in client.read_automations_by_name(AUTOMATION)] == [before.id]


def test_deployments_of_another_folder_are_replaced_only_on_request(client, tmp_path, monkeypatch):
    client.create_work_pool(WorkPoolCreate(name=register.POOL, type="process"), overwrite=True)
    (tmp_path / "other").mkdir()
    monkeypatch.chdir(tmp_path)
    with patch.object(register, "_prefect") as command:  # the next test runs the real ones
        register.register()
        register.register()
        monkeypatch.chdir(tmp_path / "other")
        command.reset_mock()
        with pytest.raises(BadParameter, match="--replace"):
            register.register()
        command.assert_not_called()
        register.register(replace=True)
        register.register()
    client.delete_work_pool(register.POOL)


def test_without_a_project_the_form_of_sweeps_is_linked_and_checks_its_values(
    client, prefect_api, tmp_path, monkeypatch
):
    def post(path, content):
        return call_prefect(f"{prefect_api}/{path}", json=content)

    monkeypatch.chdir(tmp_path)
    code = f"from {register.__name__} import register; register(replace=True, shared_ray=True)"
    try:
        done = run_process([sys.executable, "-c", code])
        assert done.returncode == 0, done.stdout + done.stderr
        assert lost_in_deployments(post, "no project") == []
        form = client.read_deployment_by_name("sweep/sweep")
        released = {"adversary_shares": [0.2], "name": None, "steps": None, "study": None}
        url = f"deployments/{form.id}/create_flow_run"
        assert post(url, {"parameters": released}).status_code == 201
        assert form.global_concurrency_limit.limit == 4
        process = psutil.Process()
        own = Service(PREFECT, process.pid, start_time(process), prefect_api, "", "")
        write_services(Workspace(tmp_path), [own])
        assert links(tmp_path)[0].endswith(f"/deployments/deployment/{form.id}/run")
        for named, parameters in {
            "maximum of 1": {"adversary_shares": [2]},
            "dictator": {"consensus_rules": ["dictator"]},
            "integer": {"nodes": ["many"]},
        }.items():
            url = f"{prefect_api}/deployments/{form.id}/create_flow_run"
            answer = call_prefect(url, json={"parameters": parameters})
            assert answer.status_code == 409
            assert named in answer.text
    finally:
        for deployment in client.read_deployments():
            if deployment.work_pool_name == register.POOL:
                client.delete_deployment(deployment.id)
        client.delete_work_pool(register.POOL)


@pytest.mark.nightly
def test_scheduled_runs_that_no_worker_could_start_in_time_are_skipped(client):
    flow, deployments = client.create_flow_from_name("missed"), {}
    for pool in ("deserted", "busy", "of a colleague"):
        client.create_work_pool(WorkPoolCreate(name=pool, type="process"))
        deployments[pool] = client.create_deployment(flow, pool, work_pool_name=pool)
    client.send_worker_heartbeat("busy", "worker")

    def due(pool, hours_ago, tags=("auto-scheduled",)):
        state = Late(scheduled_time=datetime.now(UTC) - timedelta(hours=hours_ago))
        return client.create_flow_run_from_deployment(deployments[pool], state=state, tags=tags).id

    missed = [due("deserted", 30), due("deserted", 1.1)]
    kept = [due("deserted", 0.9), due("deserted", -5), due("deserted", 30, tags=())]
    kept += [due("busy", 30), due("of a colleague", 30)]
    assert (skip_missed_runs("deserted"), skip_missed_runs("busy")) == (2, 0)
    assert {client.read_flow_run(run).state_name for run in missed} == {"Skipped"}
    assert {client.read_flow_run(run).state_name for run in kept} == {"Late"}


@pytest.mark.parametrize("key", ["sbatch", "array_sbatch"])
def test_form_cannot_pass_options_to_sbatch(key, tmp_path, monkeypatch):
    monkeypatch.setenv("QUORUMLAB_WORKSPACE", str(tmp_path))
    config, points = compose_experiment([*SMALL, f"workspace={tmp_path}"])
    changes = {"kind": "slurm", "jobs": 1, key: "--output=elsewhere"}
    asked = config.executor.model_copy(update=changes)
    with patch("quorumlab.flows.prefect_flow.FlowRunContext") as context:
        context.get().flow_run.deployment_id = "of a form"
        with pytest.raises(ConfigurationError, match=f"{key}: a form cannot set this"):
            experiment.fn(config.model_copy(update={"executor": asked}), points)
