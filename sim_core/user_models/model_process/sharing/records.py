"""The recorded contents of objects: compare them quickly, and put them back. See `heap`."""

from __future__ import annotations

import gc
import operator
import types
from collections import OrderedDict, defaultdict, deque
from typing import Any

from .memory import addresses_in
from .objects import native_base

DICTIONARIES = (dict, defaultdict, OrderedDict)
END = (object(),)
"""It stands between two objects, or moving an item from one list to the next would not show."""


class Record:
    """What one object holds."""

    def __init__(self, value: Any, owner: type | None, *, is_of_library: bool) -> None:
        """`owner` is the class whose attributes `value` holds, if there is one."""
        self.value = value
        self.base: Any = native_base(value)
        self._owner = owner
        self._is_of_library = is_of_library
        self._contents = self._read()

    def has_changed(self) -> bool:
        """Return whether the object holds something else than before."""
        return not is_same(self._read(), self._contents)

    def restore(self) -> bool:
        """Try to put back the contents. Return False if a run has replaced a variable of a library."""
        value = self.value
        contents = self._contents
        if self.base in DICTIONARIES:
            half = len(contents) // 2
            items = dict(zip(contents[:half], contents[half:]))
            is_namespace = self._owner is not None or "__spec__" in items
            if self._is_of_library and is_namespace and _has_replaced_variable(value, items):
                return False
            if self._owner is None:
                restore_items(value, items)
            else:
                _restore_class(self._owner, value, items)
        elif self.base in (list, deque):
            self.base.clear(value)
            self.base.extend(value, contents)
        elif self.base is set and not contents:  # the order of a full set depends on its history
            set.clear(value)
        elif self.base is types.CellType and contents:
            (value.cell_contents,) = contents
        return True

    def _read(self) -> list[Any]:
        base = self.base
        if base in DICTIONARIES:
            return [*base.keys(self.value), *base.values(self.value)]
        if base in (list, deque, set):
            return list(base.__iter__(self.value))
        return gc.get_referents(self.value)


class Group:
    """Some hundred objects that are compared at once."""

    def __init__(self, records: list[Record], *, is_of_model: bool) -> None:
        """In the model's objects, the borders between them and the keys of dictionaries count too."""
        self.records = records
        self._holders = [record.value for record in records]
        self._dictionaries = []
        if is_of_model:
            self._holders = [part for value in self._holders for part in (value, END)]
            self._dictionaries = [record for record in records if record.base in DICTIONARIES]
        self._first = self._references()  # this keeps the objects alive, and so their addresses
        self._addresses = addresses_in(self._first)

    def has_changed(self) -> bool:
        """Return whether any of the objects refers to something else than before."""
        return addresses_in(self._references()) != self._addresses

    def _references(self) -> list[Any]:
        references = gc.get_referents(*self._holders)
        for record in self._dictionaries:  # the garbage collector leaves out keys that are strings
            references += record.base.keys(record.value)
        return references


def is_same(first: list[Any], second: list[Any]) -> bool:
    """Return whether two lists have the very same objects.

    >>> is_same([None, True], [None, True]), is_same([1], [True])
    (True, False)
    """
    return len(first) == len(second) and all(map(operator.is_, first, second))


def restore_items(dictionary: Any, items: dict[Any, Any]) -> None:
    """Give a dictionary these items, bypassing the methods of a subclass.

    It is emptied only if the order of its keys is wrong, since it may hold the variables of a module.
    """
    base: Any = native_base(dictionary)
    for key in [key for key in base.keys(dictionary) if key not in items]:
        base.__delitem__(dictionary, key)
    if not is_same(list(base.keys(dictionary)), list(items)):
        base.clear(dictionary)
    for key, value in items.items():
        if base.get(dictionary, key, END) is not value:
            base.__setitem__(dictionary, key, value)


def _restore_class(kind: type, now: dict[str, Any], before: dict[str, Any]) -> None:
    """Python caches the attributes of classes, so their dictionaries must not be changed directly."""
    for name in now.keys() - before.keys():
        type.__delattr__(kind, name)
    for name, attribute in before.items():
        if now.get(name, END) is not attribute:
            type.__setattr__(kind, name, attribute)


def _has_replaced_variable(now: dict[str, Any], before: dict[str, Any]) -> bool:
    """A library may fill a variable that was None, or count in a private one. A script sets `sys.argv`."""
    if before.get("__name__") == "sys":
        return False
    for name, value in before.items():
        is_counter = type(value) is int and str(name).startswith("_")
        if now.get(name) is not value and value is not None and not is_counter:
            return True
    return False
