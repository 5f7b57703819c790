"""The wheel."""

from tests.support.commands.installed import wheel

__all__ = ["wheel"]
