"""What a real Prefect server has after each edit of `prefect.yaml`, and what is said about it."""

import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import yaml
from prefect.client.orchestration import get_client
from prefect.client.schemas.actions import WorkPoolCreate
from prefect.client.schemas.filters import DeploymentFilter
from prefect.client.schemas.schedules import CronSchedule

from quorumlab.flows.services import register
from quorumlab.flows.services.registration import schedules
from quorumlab.flows.services.registration.plain_forms import deployments_in
from tests.support.commands.program import call_prefect

ENTRY = {"name": "night", "entrypoint": "own.py:own", "work_pool": {"name": register.POOL}}
TWO = "0 2 * * *"
FIVE = "0 5 * * *"
NOON = "0 12 * * *"
NIGHTLY = {"cron": TWO, "slug": "nightly"}


class Server:
    def __init__(self, client, capsys):
        self.client = client
        self.capsys = capsys

    @property
    def deployment(self):
        return self.client.read_deployment_by_name("own/night")

    @property
    def crons(self):
        return sorted((each.schedule.cron, each.active) for each in self.deployment.schedules)

    def write(self, *entries):
        Path("prefect.yaml").write_text(yaml.safe_dump({"deployments": list(entries)}))

    def register(self, *built_in):
        self.capsys.readouterr()
        register.register_deployments({"deployments": list(built_in)})
        lines = self.capsys.readouterr().out.splitlines()
        return "\n".join(line for line in lines if line.startswith(register.REPORT))

    def up(self, **keys):
        self.write(ENTRY | keys)
        return self.register()

    def up_as_in_0_7_0(self, *entries):
        self.write(*entries)
        register._prefect("--no-prompt", "deploy", "--all")

    def add_in_ui(self, cron, slug=None):
        added = [(CronSchedule(cron=cron), True)]
        self.client.create_deployment_schedules(self.deployment.id, added, slug=slug)

    def switch_in_ui(self, *, active):
        for each in self.deployment.schedules:
            self.client.update_deployment_schedule(self.deployment.id, each.id, active=active)


@pytest.fixture
def server(prefect_here, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("own.py").write_text("from prefect import flow\n@flow\ndef own(word='a'): pass")
    with get_client(sync_client=True) as client:

        def delete_deployments():
            for deployment in deployments_in(register.POOL):
                client.delete_deployment(deployment.id)

        client.create_work_pool(WorkPoolCreate(name=register.POOL, type="process"), overwrite=True)
        delete_deployments()
        yield Server(client, capsys)
        delete_deployments()


@pytest.mark.parametrize(
    "entries",
    [
        pytest.param([ENTRY], id="no key"),
        pytest.param([ENTRY | {"schedules": None}], id="commented out", marks=pytest.mark.nightly),
        pytest.param([ENTRY | {"schedules": []}], id="empty", marks=pytest.mark.nightly),
        pytest.param([], id="no deployment"),
    ],
)
def test_removed_schedule_stops_and_one_from_the_ui_stays(server, prefect_api, entries):
    said = server.up(schedules=[NIGHTLY, {"cron": FIVE}])
    assert f"registered night, with the schedule {TWO} (UTC) and {FIVE} (UTC) while" in said
    call_prefect(f"{prefect_api}/deployments/{server.deployment.id}/schedule", json={})
    its_runs = DeploymentFilter(id={"any_": [server.deployment.id]})
    assert server.client.read_flow_runs(deployment_filter=its_runs)
    server.add_in_ui(NOON)
    server.write(*entries)
    said = server.register()
    assert server.crons == [(NOON, True)]
    runs = server.client.read_flow_runs(deployment_filter=its_runs)
    assert {run.expected_start_time.hour for run in runs} <= {12}
    assert f"the schedule {TWO} (UTC) is removed" in said
    assert f"the schedule {NOON} (UTC) is active, and is not from prefect.yaml" in said


def test_edited_schedule_runs_once(server):
    server.up(schedules=[NIGHTLY])
    server.add_in_ui(NOON, slug="lunch")
    for edited in ({"cron": FIVE, "slug": "early"}, {"cron": FIVE}, {"cron": TWO}):
        server.up(schedules=[edited])
        assert server.crons == [(NOON, True), (edited["cron"], True)]


def test_pause_ends_where_it_was_made(server):
    assert "is paused by prefect.yaml" in server.up(schedules=[NIGHTLY | {"active": False}])
    assert server.crons == [(TWO, False)]
    server.up(schedules=[NIGHTLY])
    assert server.crons == [(TWO, True)]
    server.switch_in_ui(active=False)
    said = server.up(schedules=[NIGHTLY | {"cron": FIVE}])
    assert server.crons == [(FIVE, False)]
    assert ("is paused in Prefect" in said, "with the schedule" in said) == (True, False)
    server.switch_in_ui(active=True)
    assert f"with the schedule {FIVE}" in server.up(schedules=[NIGHTLY | {"cron": FIVE}])


@pytest.mark.nightly
def test_deployment_that_the_file_has_paused_is_resumed(server):
    assert "is paused by prefect.yaml" in server.up(schedules=[NIGHTLY], paused=True)
    assert server.deployment.paused
    assert "with the schedule" in server.up(schedules=[NIGHTLY])
    assert not server.deployment.paused


def test_mistake_in_the_file_removes_no_schedule(server):
    server.up(schedules=[NIGHTLY])
    for mistake in ({"shedules": []}, {"name": None}, {"schedules": [NIGHTLY, NIGHTLY]}):
        said = server.up(**mistake)
        assert ("is not registered" in said, f"keeps the schedule {TWO}" in said) == (True, True)
    Path("prefect.yaml").write_text("deployments: [")
    server.register()
    assert server.crons == [(TWO, True)]


def test_schedule_of_an_earlier_release_stops_unless_it_may_be_from_the_ui(server):
    server.up_as_in_0_7_0(ENTRY | {"schedules": [NIGHTLY]})
    age = datetime.now(UTC) - server.deployment.created
    time.sleep(max(timedelta(), schedules.AT_ONCE - age).total_seconds())
    server.add_in_ui(NOON)
    assert f"{NOON} (UTC) is active, and is not from prefect.yaml" in server.up()
    assert server.crons == [(NOON, True)]


@pytest.mark.nightly
def test_every_kind_of_schedule_is_taken_over_from_an_earlier_release(server, monkeypatch):
    monkeypatch.setenv("HOUR", "7")
    step = {"prefect.deployments.steps.run_shell_script": {"id": "say", "script": "echo b"}}
    kinds = [
        {"cron": "0 {{ $HOUR }} * * *", "timezone": "Europe/Berlin", "day_or": False},
        {"cron": TWO, "parameters": {"word": "{{ say.stdout }}"}},
        {"interval": 3600},
        {"interval": "PT2H", "anchor_date": "2026-01-01T00:30:00Z"},
        {"rrule": "FREQ=WEEKLY;BYDAY=MO"},
        {"rrule": "DTSTART:20260101T090000\nRRULE:FREQ=DAILY"},
    ]
    server.up_as_in_0_7_0(ENTRY | {"schedules": kinds, "build": [step]})
    server.switch_in_ui(active=False)
    before = {each.id: each for each in server.deployment.schedules}
    assert len(before) == len(kinds)
    said = server.up(schedules=kinds, build=[step])
    assert said.count("is paused in Prefect") == len(kinds), said
    assert {each.id: each for each in server.deployment.schedules} == before
    server.up()
    assert not server.deployment.schedules


@pytest.mark.nightly
def test_project_can_turn_off_a_schedule_of_quorumlab(server):
    standard = ENTRY | {"schedules": [NIGHTLY]}
    assert not server.register(standard)
    assert server.crons == [(TWO, True)]
    for entry in (ENTRY, ENTRY | {"shedules": []}):
        server.write(entry)
        server.register(standard)
        assert server.crons == []
