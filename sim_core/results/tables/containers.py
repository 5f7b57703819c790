"""Tell which names may be queries on the tables, dictionaries and empty containers of runs.

This module is quick to import, unlike those that answer the queries.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import takewhile

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.sim_core.runs.records.stored import descriptions, is_in_empty, list_groups
from quorumlab.sim_core.settings.metrics.names import RESOURCES

REPEATED_LABEL = "repeated-label"
"""The code of the warning that a lookup has found several rows."""
DICTIONARY_COLUMN = re.compile(r"\.(key|value)\b")


def dictionary_keys(run: RunRecord, name: str) -> list[str]:
    """Return the keys of a run's dictionary of numbers, which is stored as the metrics `NAME.KEY`."""
    series = (each for group in list_groups(run.details) for each in group.series)
    if any(each.startswith(f"{name}.") for each in series):
        return []
    # Derived metrics, such as the zeros for the keys of other runs, come after the resources.
    reported = takewhile(lambda metric: metric not in RESOURCES, run.metrics)
    return [each.removeprefix(f"{name}.") for each in reported if each.startswith(f"{name}.")]


def may_be_of_tables(records: Sequence[RunRecord], names: Sequence[str]) -> bool:
    """Return whether `TableMetrics` may have a value for any of the names."""
    return any(map(DICTIONARY_COLUMN.search, names)) or (
        bool(names) and any(descriptions(run.details) or "empty" in run.details for run in records)
    )


def may_need_larger_runs(name: str, records: Sequence[RunRecord]) -> bool:
    """Return whether a name asks for a part of a container that may have more in later runs."""
    words = re.findall(r"[\w.]+", name)
    return any(is_in_empty(run.details, word) for run in records for word in words)


def check_labels(records: Sequence[RunRecord], name: str, key: str = "") -> None:
    """Check that the lookups in a name have found at most one row in each run.

    Raises:
        ConfigurationError: A run's table has the label in several rows.
    """
    for doubt in (doubt for run in records for doubt in run.caveats.of_analysis):
        if doubt.code == REPEATED_LABEL and doubt.subjects[0] in name:
            raise ConfigurationError(str(doubt), key=key)
