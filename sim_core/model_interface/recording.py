"""The capability of models whose runs have tables. It is not public."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

from quorumlab.sim_core.model_interface.capabilities import Capability


class TableSizes(NamedTuple):
    """The estimated bytes of the tables of a run that reaches its horizon."""

    kept: float
    whole: float
    """The size if the run kept every collection."""
    least: float
    """The size if the run kept only its last collection."""
    share_of_limit: float
    """What is kept, as a share of the most that one run may keep."""
    shortened: tuple[str, ...]
    """The tables that keep only their last step, although the user has not chosen that."""
    is_chosen: bool
    """Whether the user has chosen which steps to keep."""
    may_end_early: bool


class Recording(Capability):
    """The model can tell how large its tables will be."""

    def may_have_tables(self, settings: Any) -> bool:
        """Return whether it is worth asking `table_sizes`."""
        del settings
        return False

    def table_sizes(self, settings: Any, poll: Callable[[], None]) -> TableSizes | None:
        """Try a few steps. Return None if they fail, or show no table."""
        del settings, poll
        return None
