"""The flows that a form or a schedule starts in Prefect.

Their entry points are public, and leave out this folder: `quorumlab.flows.sweep.sweep` is the flow
`sweep` of `sweep.py` here. `MOVED_WHOLE` in `sim_core/compat/modules.py` connects the two.
"""

from functools import partial

from quorumlab.sim_core.compat.modules import moved_member

__getattr__ = partial(moved_member, __name__)
