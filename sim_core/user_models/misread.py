"""Tell the stored results that an earlier release may have read wrongly.

Releases before 0.5.0 misread some tables and result files, such as numbers with a decimal comma. New run keys
would discard all their correct results too. So the keys stay, and each result is judged by what it holds.
A doubtful result stays with its own experiment, but no other experiment reuses it. Results of later
releases have `READERS` in their details.

Up to 0.7.0, a run did not note which of its metrics come from a `Counter`, so their zeros are missing
(`model_process/reading/counters.py`). The result does not show that. It is doubtful if the Python files that
its run has used can make a counter.

`can_share` in `provenance.py` is where such a result is refused.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from quorumlab.sim_core.runs.records.stored import descriptions, table_file
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.user_models.restored import has_code_at_risk
from quorumlab.sim_core.user_models.settings import ExternalSettings

READERS = "readers"
"""Key of the version of the readers, in the details of a run in Python, or with tables or a `collect.file`."""
VERSION = 3
LACKS_ZEROS = Doubt(
    "earlier-counters",
    "Some runs have no value of {subjects}. If that comes from a Counter, an earlier release has "
    "left out its zeros, and its means are too high",
    advice="To find out, repeat the command with fresh=true experiment.keep_old=true.",
)


def may_lack_zeros(settings: Mapping[str, Any], details: Mapping[str, Any]) -> bool:
    """Return whether a result may have metrics from a counter, without saying so."""
    if details.get(READERS, 1) >= 3 or not settings.get("frozen"):
        return False
    if dict(settings.get("binding") or {}).get("kind") in ("command", "program"):
        return False
    from quorumlab.sim_core.user_models.model_process.checkpoints.earlier_format import (
        may_have_counters,
    )

    return has_code_at_risk(settings, details, may_have_counters)


def may_be_misread(settings: ExternalSettings, details: Mapping[str, Any], folder: Path) -> bool:
    """Return whether today's readers may give other values for a result with its files in `folder`."""
    if READERS in details:
        return False
    file = settings.collect.file
    tables = descriptions(details)
    if (file and ".json" not in file) or details.get("source") == "recorder":
        return True  # totals and decimal signs; the tables of a DataRecorder
    for name, table in tables.items():
        has_steps = table.last_step is not None
        is_of_agents = has_steps and name.endswith("agents")
        if has_steps and (table.last_step or 0) < details.get("length", int(is_of_agents)):
            return True  # the last step was not collected, or the clock stood still
        types = _types_in(folder / table_file(name, tables))
        if "timestamp" in types or (is_of_agents and "<" in types):
            return True  # a lost time zone; lists and records that change in place
    return False


def _types_in(file: Path) -> str:
    import pyarrow.parquet as pq  # slow, and most runs have no tables

    return " ".join(map(str, pq.read_schema(file).types))
