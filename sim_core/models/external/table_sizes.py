"""Estimate the size of a run's tables from its first steps."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from typing import Any

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.model_interface.recording import Recording, TableSizes
from quorumlab.sim_core.model_interface.simulation import Replicate
from quorumlab.sim_core.models.external.pool import described, host_of
from quorumlab.sim_core.models.external.request import prepared_request
from quorumlab.sim_core.models.external.settings import ExternalSettings, fork_or_process


class ExternalRecording(Recording):
    """For a class that is stepped. The tables of a function are known only at its end."""

    def may_have_tables(self, settings: ExternalSettings) -> bool:
        """Return whether the model has collectors, or the user asks for agents."""
        binding, collect = settings.binding, settings.collect
        if binding is None or binding.kind != "steps":
            return False
        is_asked = collect.every or any("agents." in name for name in collect.attributes)
        return bool(is_asked) or binding.source == "collectors"

    def table_sizes(
        self, settings: ExternalSettings, poll: Callable[[], None]
    ) -> TableSizes | None:
        """Take the last collection of a few steps for a typical one."""
        host, every = host_of(settings), settings.collect.every
        isolation = fork_or_process(settings, described(host))
        request = prepared_request(settings, Replicate(1, 0), host, isolation)
        try:
            (sample,) = host.ask(request | {"task": "sample"}, poll)
        except ModelFailed:  # if the runs fail too, they say so
            return None
        times = settings.simulation.steps / max(1, sample["length"])
        n_collections = 1 + times * min(sample["collections"], sample["length"])
        kept, whole, shortened = 0.0, 0.0, []
        for name, table in sample["records"].items():
            n = n_kept = times if table["last_step"] is None else n_collections
            is_shortened = every is None and "agent_type" in table["columns"]
            if table["last_step"] is not None and (every or is_shortened):
                n_kept = 1 + (math.ceil((n - 1) / every) if every and every > 0 else 0)
                shortened += [name] * is_shortened
            fixed, each = _bytes_of(table)
            kept, whole = kept + fixed + each * n_kept, whole + fixed + each * n
        may_end = settings.stop_when != "never" and bool(
            settings.stop_when or "running" in host.description["words"]
        )
        return TableSizes(kept, whole, tuple(shortened), bool(every), may_end) if whole else None


def _bytes_of(encoded: Mapping[str, Any]) -> tuple[int, int]:
    """Return the size of a table's file without its last collection or rows, and what these add."""
    from quorumlab.sim_core.records.arrow import as_parquet, table_of  # PyArrow is slow to import

    table = table_of(encoded["columns"], 0)
    n_before = 0
    if encoded["last_step"] is not None:
        n_before = int((table["step"].to_numpy() != encoded["last_step"]).sum())
    added = len(as_parquet(table)) - len(as_parquet(table.slice(0, n_before)))
    return len(as_parquet(table.slice(0, 0))), max(added, len(table) - n_before)
