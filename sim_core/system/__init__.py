"""What quorumlab needs of the computer that it runs on: its folders, and its operating system."""

from typing import TYPE_CHECKING

if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        """Return a name of the module that a release had in the place of this package."""
        from quorumlab.sim_core.compat.modules import moved_member

        return moved_member(__name__, name)
