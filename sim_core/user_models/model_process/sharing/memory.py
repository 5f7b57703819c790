"""Read the memory of lists and sets, for two things that Python offers no quick way to learn.

- Whether a long list has the very same objects as before. `==` would take 1.0 for 1, and a loop with `is`
  takes five times as long as comparing the addresses at once.
- Whether a set was used. A set that was filled and emptied again keeps its large table, and `pop` goes on
  where it has stopped. Both change the order in which the next run finds its items.

Nothing is ever written. `is_readable` checks that this Python lays out lists as expected.
"""

from __future__ import annotations

import struct
import sys
from typing import Any

try:
    import ctypes
except ImportError:  # Python was built without it
    ctypes = None  # type: ignore[assignment]

WORD = struct.calcsize("P")
HEADER = object.__basicsize__
"""These bytes of an object have its class and its count of references."""


def is_readable() -> bool:
    """Return whether the functions of this module work.

    >>> is_readable()
    True
    """
    if ctypes is None or sys.implementation.name != "cpython":
        return False
    if list.__basicsize__ != HEADER + 3 * WORD:
        return False
    return addresses_in([WORD]) == id(WORD).to_bytes(WORD, sys.byteorder)


def addresses_in(items: list[Any]) -> bytes:
    """Return the addresses of a list's items. They are unique only while those objects live."""
    if not items:
        return b""
    first = ctypes.c_void_p.from_address(id(items) + HEADER + WORD).value  # it follows the length
    return ctypes.string_at(first or 0, len(items) * WORD)


def fields_of_set(value: set[Any]) -> bytes:
    """Return the bytes of a set itself, which say how large its table is and how it was used."""
    return ctypes.string_at(id(value) + HEADER, set.__basicsize__ - HEADER)
