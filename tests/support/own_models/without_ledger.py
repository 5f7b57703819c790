"""Execute the runs of a user's model without a ledger."""

import json
import sys
from contextlib import chdir
from dataclasses import replace
from pathlib import Path

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.config.parse.command import choose_model
from quorumlab.sim_core.ledger.earlier.plain_warnings import from_stored
from quorumlab.sim_core.runs.planning.plan import plan_runs
from quorumlab.sim_core.runs.simulate import simulate
from quorumlab.sim_core.runs.steps.series import decode_values

SEEDS = (996108454, 1553053142)
"""Of the first two replicates."""


class Project:
    """A folder with a user's files."""

    def __init__(self, folder, files, python=sys.executable):
        self.folder, self.python = folder, Path(python)
        for name, text in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text)

    def runs(self, model, *overrides, n=2, is_checked=False):
        """Return the last segment of each replicate, with its series as lists."""
        with chdir(self.folder):
            chosen = [*choose_model(model, self.python), f"workspace={self.folder}/workspace"]
            runs = plan_runs(*compose_experiment([*chosen, *overrides])).runs[:n]
            last = [list(simulate(replace(run.spec, is_checked=is_checked)))[-1] for run in runs]
        return [
            replace(each, series={name: decode_values(text) for name, text in each.series.items()})
            for each in last
        ]

    def check(self, model, *overrides):
        """Do what a command does to refuse a point before the runs."""
        with chdir(self.folder):
            chosen = [*choose_model(model, self.python), f"workspace={self.folder}/workspace"]
            spec = plan_runs(*compose_experiment([*chosen, *overrides])).runs[0].spec
            spec.model.check(spec.config)

    def run(self, model, *overrides, **options):
        return self.runs(model, *overrides, n=1, **options)[0]


def warnings_of(segment):
    return " ".join(str(from_stored(each)) for each in segment.details.get("warnings", ()))


def notebook(*cells):
    """Return the text of a Jupyter notebook with these cells of code."""
    empty = {"cell_type": "code", "metadata": {}, "outputs": [], "execution_count": None}
    cells = [empty | {"source": cell.splitlines(keepends=True)} for cell in cells]
    return json.dumps({"cells": cells, "metadata": {}, "nbformat": 4, "nbformat_minor": 4})
