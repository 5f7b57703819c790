"""A user's project in a temporary folder, and commands in it."""

import sys
from pathlib import Path
from textwrap import dedent

from quorumlab.flows.config.compose import compose_experiment
from quorumlab.flows.config.overrides import choose_model
from quorumlab.sim_core.runs.plan import plan_runs
from tests.inline import QUICK, OutcomeListener, call, run_inline

USUAL = ("experiment.replicates=1", "check_seed=false")
SETTINGS = (*(f"{key}={value}" for key, value in QUICK.items()), *USUAL)
"""What `command` passes on."""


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
    records = outcome.findings.records
    assert outcome.state == "finished", records[0].error
    return [record.metrics["result"] for record in records], outcome.counts["reused"]


def command(model, *overrides):
    """Return what `quorumlab run` does."""
    return call("run", "--model", model, *SETTINGS, *overrides, columns=400)


def first_run(model, *overrides):
    """Return the specification of an experiment's first run."""
    chosen = choose_model(model, Path(sys.executable))
    return plan_runs(*compose_experiment([*chosen, *USUAL, *overrides])).runs[0].spec
