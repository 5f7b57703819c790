"""The flows that a form or a schedule starts in Prefect.

Their entry points are public, and leave out this folder: `quorumlab.flows.sweep.sweep` is the flow
`sweep` of `sweep.py` here. `MOVED_WHOLE` in `sim_core/compat/modules.py` connects the two.
"""

from typing import TYPE_CHECKING

if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        """Return a name of the module that a release had in the place of this package."""
        from quorumlab.sim_core.compat.modules import moved_member

        return moved_member(__name__, name)
