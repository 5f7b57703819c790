"""What every file with parameters offers."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Protocol


class Editable(Protocol):
    """A file whose values can be changed, while all its other bytes stay."""

    defaults: dict[str, Any]
    """The nested JSON values that the file has now. Keys are texts."""
    others: dict[str, Any]
    """Nested like `defaults`, with None as leaves: the names without a recorded default."""

    def edited(self, changes: Mapping[str, Any]) -> bytes:
        """Return the file with these nested values changed.

        Raises:
            ConfigurationError: a key is unknown, or its value cannot be written there.
        """
