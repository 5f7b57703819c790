"""A team's Mesa project, and what its members do with the services: in Compose and in pods alike."""

import json
import runpy
import shlex
import tempfile
from datetime import UTC, datetime, timedelta
from functools import cache
from pathlib import Path

import httpx
import pytest

from tests.support.commands.shell import Shell
from tests.support.hosts.network import wait_until

PATIENCE_SECONDS = 900
STEPS, REPLICATES, SHARES = 30, 4, (0.1, 0.5)
MODEL = """
import socket
import time

import mesa


class Trader(mesa.Agent):
    def __init__(self, model):
        super().__init__(model)
        self.wealth = 10.0

    def step(self):
        gift = self.model.share * self.wealth
        self.wealth -= gift
        self.random.choice(list(self.model.agents)).wealth += gift


class Market(mesa.Model):
    def __init__(self, share=0.1, pause=0.0, seed=None):
        super().__init__(seed=seed)
        self.share, self.pause = share, pause
        Trader.create_agents(self, 20)
        self.datacollector = mesa.DataCollector({"richest": richest})
        print("simulated on", socket.gethostname())

    def step(self):
        time.sleep(self.pause)
        self.agents.shuffle_do("step")
        self.datacollector.collect(self)


def richest(model):
    return max(model.agents.get("wealth"))
"""
FILES = {
    "model.py": MODEL,
    "conf/config.yaml": "defaults: [quorumlab, _self_]",
    "conf/model/market.yaml": f"""
program: model.py:Market
parameters: {{share: 0.1, pause: 0.0}}
simulation: {{steps: {STEPS}}}
metrics: {{richest: {{better: lower}}}}
""",
    "conf/study/example.yaml": f"""# @package _global_
defaults:
  - override /model: market
experiment: {{replicates: {REPLICATES}}}
points: {{little: [parameters.share={SHARES[0]}], much: [parameters.share={SHARES[1]}]}}
""",
    "prefect.yaml": """
deployments:
  - {name: market, entrypoint: quorumlab.flows.forms.market, work_pool: {name: quorumlab}}
  - name: nightly
    entrypoint: quorumlab.flows.study.study
    work_pool: {name: quorumlab}
    parameters: {study: example}
    schedules: [{cron: "0 2 29 2 *", timezone: UTC}]
""",
}
READ = "import quorumlab, sys; print(quorumlab.load(sys.argv[1]).runs.to_json(orient='records', double_precision=15))"
"""A program that prints the runs of an experiment."""
PSQL = ("psql", "--username=postgres", "--dbname=quorumlab", "--tuples-only", "--command")
COUNT_FINISHED_RUNS = """SELECT count(*) FROM run JOIN experimentrun AS link ON link.run = run.id
    WHERE link.experiment = 'shares' AND run.state = 'finished'"""


def write_project(folder):
    for name, text in FILES.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


def _seeds(runs):
    return sorted((run["parameters.share"], run["model_seed"]) for run in runs)


@cache
def _seeds_of_a_local_run():
    with tempfile.TemporaryDirectory() as folder:
        shell = Shell(write_project(Path(folder)))
        shell.run("quorumlab run +study=example executor=inline tracking=off experiment.name=local")
        return _seeds(json.loads(shell.run(f"python -c {shlex.quote(READ)} local")))


def expect_as_by_hand(printed, project):
    """Expect that `READ` has printed the seeds of a local run, and the results of a plain loop."""
    runs, market = json.loads(printed), runpy.run_path(str(project / "model.py"))["Market"]
    assert len(set(_seeds(runs))) == len(SHARES) * REPLICATES
    assert _seeds(runs) == _seeds_of_a_local_run()
    for run in runs:
        model = market(run["parameters.share"], seed=run["model_seed"])
        for _ in range(STEPS):
            model.step()
        assert run["richest"] == pytest.approx(max(model.agents.get("wealth")), rel=1e-13)


class PrefectApi:
    def __init__(self, address, password):
        self.address, self.password = address, password

    def ask(self, method, path, body=None):
        auth = tuple(self.password.split(":"))
        with httpx.Client(base_url=f"{self.address}/api", auth=auth, timeout=60) as client:
            issued = client.get("csrf-token", params={"client": "test"}).raise_for_status()
            token = issued.json()["token"]
            headers = {"Prefect-Csrf-Client": "test", "Prefect-Csrf-Token": token}
            reply = client.request(method, path, json=body, headers=headers).raise_for_status()
        return reply.json() if reply.content else None

    def wait_until_ready(self):
        """The server is ready when it reaches its database."""
        wait_until(lambda: httpx.get(f"{self.address}/api/ready", timeout=60).is_success)

    def pause_other_schedules(self):
        """The built-in model's hourly runs would take the processors, and be counted with ours."""
        for deployment in self.ask("POST", "deployments/filter", {}):
            if deployment["name"] not in {"market", "nightly"}:
                self.ask("POST", f"deployments/{deployment['id']}/pause_deployment")

    def expect_completed(self, flow_run):
        def state():
            return self.ask("GET", f"flow_runs/{flow_run}")["state"]

        wait_until(
            lambda: state()["type"] not in {"SCHEDULED", "PENDING", "RUNNING"}, PATIENCE_SECONDS
        )
        assert state()["name"] == "Completed", state()

    def next_night(self):
        """Move the schedule to a moment from now, and return the flow run that the scheduler makes."""
        deployment = self.ask("GET", "deployments/name/study/nightly")
        soon = (datetime.now(UTC) + timedelta(seconds=70)).isoformat()
        path = f"deployments/{deployment['id']}/schedules/{deployment['schedules'][0]['id']}"
        self.ask("PATCH", path, {"schedule": {"interval": 86_400, "anchor_date": soon}})
        wanted = {
            "deployments": {"id": {"any_": [deployment["id"]]}},
            "flow_runs": {"tags": {"all_": ["auto-scheduled"]}},
            "sort": "EXPECTED_START_TIME_ASC",
        }
        wait_until(lambda: self.ask("POST", "flow_runs/filter", wanted))
        return self.ask("POST", "flow_runs/filter", wanted)[0]
