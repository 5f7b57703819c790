"""Runs with series in a ledger of either database, and what the manual says about their rows."""

import hashlib
import math
import struct

import numpy as np
from sqlalchemy import text

from quorumlab.sim_core.model_interface import registry
from quorumlab.sim_core.model_interface.model import Model
from quorumlab.sim_core.model_interface.simulation import Progress
from quorumlab.sim_core.runs.planning.plan import run_key
from quorumlab.sim_core.runs.simulate import RunSpec
from tests.support.own_models.scripted_model import ScriptedSettings

ODD = [0.5, -0.0, math.inf, math.nan, -math.inf, 2.0**53 + 2, 1e16, 10.0, -3.0]


def values_of(step):
    """Return what the model reports in a step. One name is longer than a record has room for."""
    return {"count": float(step), "odd": ODD[step % len(ODD)], "é" * 40: step / 8}


class Counting(Model):
    """A model whose state is its step."""

    name = "scripted"
    settings = ScriptedSettings

    def version(self):
        return "1"

    def start(self, _settings, replicates, _options):
        (replicate,) = replicates
        return Counter(0 if replicate.state is None else int(replicate.state["step"][0]))


class Counter:
    def __init__(self, step):
        self.step = step

    def advance(self, to_step, _after_step):
        rows, self.step = [values_of(step) for step in range(self.step, to_step)], to_step
        series = {name: np.array([row[name] for row in rows]) for name in values_of(0) if rows}
        return [Progress({"count": 1.0}, {"step": np.array([to_step])}, series)]


def counting(monkeypatch, steps, every):
    """Install the model, and return a run of it with a valid key."""
    monkeypatch.setitem(registry.loaded, "scripted", Counting())
    settings = ScriptedSettings.model_validate({"simulation": {"steps": steps}})
    return RunSpec(run_key(settings, 1, 0), settings, 1, 0, checkpoint_every=every)


def documented_head(run_key, steps):
    """Return the head by the formulas of docs/reference/ledger.md."""
    head = hashlib.sha256(bytes.fromhex(run_key)).digest()
    for step in range(steps):
        records = b""
        for name, value in sorted(values_of(step).items()):
            hashed = name.encode()
            hashed = hashed if len(hashed) <= 64 else hashlib.sha256(hashed).hexdigest().encode()
            records += struct.pack("<I64sd", step, hashed, value + 0.0)
        digest = hashlib.sha256(b"step_metric" + struct.pack("<I", 3) + records).digest()
        head = hashlib.sha256(head + struct.pack("<Q", step) + digest).digest()
    return head.hex()


def documented_rows(steps):
    """Return step, name and value of the rows of `step_metric`."""
    return [
        (step, name, None if math.isnan(value) else value)
        for step in range(steps)
        for name, value in sorted(values_of(step).items())
    ]


def view_rows(ledger):
    with ledger.reading() as connection:
        rows = connection.execute(text("SELECT step, name, value FROM step_metric")).all()
    return sorted(map(tuple, rows), key=lambda row: row[:2])
