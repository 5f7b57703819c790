"""A user's project in a temporary folder, and commands in it."""

import json
import re
import sys
from contextlib import chdir, contextmanager
from itertools import count
from pathlib import Path
from textwrap import dedent
from typing import NamedTuple

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.config.parse.command import choose_model
from quorumlab.sim_core.runs.planning.plan import plan_runs
from tests.support.commands.inline import QUICK, OutcomeListener, call, run_inline

USUAL = ("experiment.replicates=1", "check_seed=false")
SETTINGS = (*(f"{key}={value}" for key, value in QUICK.items()), *USUAL)
"""What `command` passes on."""
NUMBERS = count()


def write(files):
    """Write texts by their paths from the working folder."""
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(dedent(text))


def run(model, *overrides, listener: OutcomeListener | None = None):
    """Return the outcome of an experiment in the working folder."""
    chosen = choose_model(model, Path(sys.executable))
    return run_inline(Path("workspace"), *chosen, *USUAL, *overrides, listener=listener)


def results(model, *overrides):
    """Return the `result` of each run, and how many runs were reused."""
    outcome = run(model, *overrides)
    runs = outcome.results.all_runs
    assert outcome.state == "finished", runs.error[0]
    return [record.metrics["result"] for record in runs.each()], outcome.counts["reused"]


def outputs(name, experiment="*"):
    """Return the paths of a file that the runs of an experiment have written, by default of the latest."""
    summaries = Path("workspace/experiments").glob(f"{experiment}/summary.json")
    latest = max(summaries, key=lambda path: path.stat().st_mtime_ns).parent
    return sorted(latest.glob(f"files/*/*/{name}"))


def written(name, experiment="*"):
    """Return the content of those `outputs`."""
    return [path.read_text("utf-8") for path in outputs(name, experiment)]


def command(model, *overrides):
    """Return what `quorumlab run` does."""
    return call("run", "--model", model, *SETTINGS, *overrides, columns=400)


def first_run(model, *overrides):
    """Return the specification of an experiment's first run."""
    chosen = choose_model(model, Path(sys.executable))
    return plan_runs(*compose_experiment([*chosen, *USUAL, *overrides])).runs[0].spec


class Ran(NamedTuple):
    """What `quorumlab run` has said and stored."""

    said: str
    runs: list[dict]

    @property
    def warnings(self):
        return re.findall(r"(?im)^warning: (.*)", self.said)

    @property
    def binding(self):
        """The lines that say how the model is run, by their titles."""
        before_results = self.said.partition("analysing the results")[0]
        return dict(re.findall(r"(?m)^(model|edited|seed|metrics) {2,}(.*?) *$", before_results))

    @property
    def keys(self):
        return [run["run_id"] for run in self.runs]

    def values(self, metric):
        return [run["metrics"][metric] for run in self.runs]


def ran(*arguments, name=None):
    """Run an experiment that must succeed: of two replicates and with the check, unless set."""
    name = name or f"e{next(NUMBERS)}"
    done = attempt(*arguments, f"experiment.name={name}")
    assert done.code == 0, done.out + done.err
    summary = json.loads(Path("workspace/experiments", name, "summary.json").read_text())
    return Ran(done.out + done.err, summary["runs"])


def attempt(*arguments):
    """Return what `quorumlab run` does with two replicates and the check, unless they are set."""
    given = {argument.partition("=")[0] for argument in arguments}
    usual = QUICK | {"experiment.replicates": 2}
    settings = [f"{key}={value}" for key, value in usual.items() if key not in given]
    return call("run", *arguments, *settings, columns=2000)


@contextmanager
def shared_project(factory, files):
    """Work in a new folder with these files. Its tests share the processes of its models."""
    with chdir(factory.mktemp("project")):
        write(files)
        yield Path.cwd()
