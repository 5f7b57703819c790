"""Estimate the size of a run's tables from its first steps."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from typing import Any

import numpy as np

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.model_interface.lengths import OPEN
from quorumlab.sim_core.model_interface.project import Project, TableSizes
from quorumlab.sim_core.model_process.protocol import LAST_ONLY, MAX_TABLE_BYTES
from quorumlab.sim_core.runs.records.stored import FINAL_AGENTS
from quorumlab.sim_core.user_models.binding.trials.first_steps import first_steps
from quorumlab.sim_core.user_models.process.pool import described, loaded_model_of
from quorumlab.sim_core.user_models.process.request import binding_of
from quorumlab.sim_core.user_models.settings.external import ExternalSettings
from quorumlab.sim_core.user_models.settings.stamp import has_current_stamp


class ExternalRecording(Project):
    """Tables are estimated for a class that is stepped. Those of a function are known only at its end."""

    may_return_tables = True

    def has_chosen_data(self, settings: ExternalSettings) -> bool:
        """Return whether `collect.keep` is set, or cannot be because an earlier release has begun the runs."""
        return settings.collect.keep is not None or not has_current_stamp(vars(settings))

    def may_have_tables(self, settings: ExternalSettings) -> bool:
        """Return whether the model has collectors, or the user asks for agents."""
        binding = settings.binding
        collect = settings.collect
        if binding is None or binding.kind != "steps":
            return False
        is_asked = collect.every or any("agents." in name for name in collect.attributes)
        return bool(is_asked) or binding.source == "collectors"

    def table_sizes(
        self, settings: ExternalSettings, poll: Callable[[], None]
    ) -> TableSizes | None:
        """Take the last collection of a few steps for a typical one."""
        loaded = loaded_model_of(settings)
        every = settings.collect.every
        described(loaded)
        try:
            sample = first_steps("sample", settings, loaded, poll)
        except ModelFailed:  # if the runs fail too, they say so
            return None
        if not sample["records"]:
            return None
        is_open = settings.simulation.steps == OPEN
        steps = _length_of_trial(settings, poll) if is_open else settings.simulation.steps
        times = steps / max(1, sample["length"])
        n_collections = 1 + times * min(sample["collections"], sample["length"])
        sizes = np.zeros(3)
        sent = 0.0
        shortened = []
        for name, table in sample["records"].items():
            fixed, each, sent_of_each = _bytes_of(table)
            if table["last_step"] is None:
                counts = [1 if name == "attributes" else times] * 3
            elif name.endswith(FINAL_AGENTS):
                counts = [1] * 3
            else:
                period = every or (LAST_ONLY if "agent_type" in table["columns"] else 1)
                n_kept = 1 if period == LAST_ONLY else 1 + math.ceil((n_collections - 1) / period)
                counts = [n_kept, n_collections, 1]
                if period == LAST_ONLY and not every:
                    shortened.append(name)
            sizes += fixed + each * np.array(counts)
            sent += sent_of_each * counts[0]
        may_end = binding_of(settings).can_end
        kept, whole, least = sizes.tolist()
        return TableSizes(
            kept, whole, least, sent / MAX_TABLE_BYTES, tuple(shortened), bool(every), may_end
        )


def _length_of_trial(settings: ExternalSettings, poll: Callable[[], None]) -> int:
    """Return the steps of an open run, or those of a bounded trial if it takes more."""
    try:
        found = first_steps("end", settings, loaded_model_of(settings), poll)["found"]
    except ModelFailed:  # if the runs fail too, they say so
        return 1
    return int(found["length"])


def _bytes_of(encoded: Mapping[str, Any]) -> tuple[float, float, float]:
    """Return the size of a table's empty file, and of its last collection there and as sent.

    In a table without steps, all rows count as one collection.
    """
    from quorumlab.sim_core.runs.records.arrow import (  # PyArrow is slow to import
        as_parquet,
        table_of,
    )

    table = table_of(encoded["columns"], 0)
    n_last = len(table)
    if n_last and encoded["last_step"] is not None:
        n_last = int((table["step"].to_numpy() == encoded["last_step"]).sum())
    n_before = max(len(table) - n_last, min(1, len(table) - 1), 0)  # the first row brings headers
    empty, before, whole = (len(as_parquet(table.slice(0, n))) for n in (0, n_before, len(table)))
    of_row = max(1, (whole - before) / max(1, len(table) - n_before))
    return empty, of_row * n_last, encoded["bytes"] * n_last / max(1, len(table))
