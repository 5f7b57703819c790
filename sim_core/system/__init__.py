"""What quorumlab needs of the host that it runs on: its folders, and its operating system.

`folders` has the places that quorumlab writes to, and the ways to write there so that neither a
kill nor a second command harms a file. `machine` has what differs between operating systems, such
as how many processors a container may use.
"""

from typing import TYPE_CHECKING

if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        """Return a name of the module that a release had in the place of this package."""
        from quorumlab.sim_core.compat.modules import moved_member

        return moved_member(__name__, name)
