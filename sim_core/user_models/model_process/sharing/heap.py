"""Record the Python objects of a process, and put them back as they were after a run.

Nearly all state of a Python object is the other objects that it refers to. `gc.get_referents` lists them
at the speed of compiled code, so a comparison of two such lists shows whether any of some hundred objects
has changed. With NumPy loaded, comparing all objects takes about a millisecond.

A changed dictionary, list, class or closure gets its recorded contents back. That is only an attempt: the
comparison is then repeated, and it alone decides whether the next run may use the process.

The record keeps every object alive. A model could notice that through `__del__` or a weak reference, so
such a model gets no record. The record is made in the fork, so that no other process is affected by it.

Some objects hold state that is no reference, such as the numbers of an array or the position of an
iterator. Their pickles are compared instead, and they are not restored.
"""

from __future__ import annotations

import gc
import pickle  # noqa: TID251 - nothing is loaded
import re
import sys
import types
import warnings
import weakref
from collections.abc import Callable, Collection, Iterable
from functools import partial
from itertools import chain
from typing import Any

from ..calling.loading import is_own_module
from .memory import fields_of_set, is_readable
from .objects import (
    CACHE,
    IMMUTABLE,
    ON_HEAP,
    attributes_of_class,
    find_objects,
    is_table,
    native_base,
)
from .records import Group, Record, restore_items

GROUP_SIZE = 1_000
MAX_ATTEMPTS = 4
"""Restoring frees objects, whose `__del__` may change others again."""
CONSTANT = frozenset(
    ("tuple", "frozenset", "str", "bytes", "int", "float", "complex", "range", "slice", "ellipsis"),
).union(
    ("method", "builtin_function_or_method", "mappingproxy", "staticmethod", "classmethod"),
    ("getset_descriptor", "member_descriptor", "method_descriptor", "wrapper_descriptor"),
    ("classmethod_descriptor", "_tuplegetter", "_abc_data", "ReferenceType", "weakref", "Pattern"),
    ("GenericAlias", "UnionType", "Union", "TypeVar", "TypeAliasType", "Struct", "timezone"),
    ("cython_function_or_method", "fused_cython_function"),
)
"""The compiled classes whose objects cannot change, apart from their `__dict__`."""
TRANSPARENT = frozenset(("object", "type", "module", "cell", "property", "partial")).union(
    ("dict", "defaultdict", "OrderedDict", "list", "set", "deque", "SimpleNamespace")
)
"""The compiled classes whose objects consist of references."""
BUFFERS = frozenset(("ndarray", "bytearray", "array", "BytesIO", "StringIO", "Context"))
"""With iterators, these are the objects of libraries whose pickles are compared."""


class CannotRecord(Exception):
    """The process must not be used for a second run."""


class Heap:
    """The state of all objects that modules can reach."""

    def __init__(self, own_modules: Collection[str], others: Iterable[object]) -> None:
        """Record the state. `others` are objects of this package that no module refers to.

        Raises:
            CannotRecord: a run would notice the record, which keeps all objects alive.
        """
        re.sub("(a)", r"\1", "a")  # its first use changes the module `_sre`, which cannot be undone
        found = find_objects(own_modules, others)
        if not is_readable() or any(map(_notices_its_end, found.of_model)):
            raise CannotRecord
        self._own_modules = own_modules
        self._modules = dict(sys.modules)
        self._empty_caches = [
            value
            for value in chain(*found)
            if type(value) is CACHE and not value.cache_info().currsize
        ]
        self._probes = [*filter(None, map(_probe_in_model, found.of_model))]
        self._probes += filter(None, map(_probe_in_library, found.of_libraries))
        self._probed = self._probe()
        classes = [value for value in chain(*found) if issubclass(type(value), type)]
        owners = {id(attributes_of_class(kind)): kind for kind in classes}
        # A cache that keeps a class of an earlier run alive would show among the subclasses.
        own = {id(value) for value in found.of_model}
        self._bases = [
            kind for kind in classes if id(kind) in own or "mesa" in str(kind.__module__)
        ]
        self._subclasses = self._find_subclasses()
        self._of_model = _groups(found.of_model, owners, "model")
        self._of_libraries = _groups(found.of_libraries, owners, "libraries")
        self._of_quorumlab = _groups(found.of_quorumlab, owners, "quorumlab")
        self._usually_changed: dict[int, Record] = {}
        """The objects that earlier runs have changed. Looking at them first saves searching."""

    def restore(self) -> bool:
        """Undo the changes of a run, and return whether all objects are as recorded."""
        if not self._restore_modules():
            return False
        groups = self._of_model + self._of_quorumlab + self._of_libraries
        suspects = list(self._usually_changed.values())
        for _ in range(MAX_ATTEMPTS):
            for record in suspects:
                if record.has_changed():
                    self._usually_changed[id(record)] = record
                    if not record.restore():
                        return False
            for cache in self._empty_caches:
                cache.cache_clear()
            gc.collect()
            suspects = [record for g in groups if g.has_changed() for record in g.records]
            if not suspects:
                if self._find_subclasses() != self._subclasses:
                    return False
                return self._probed is not None and self._probe() == self._probed
        return False

    def _restore_modules(self) -> bool:
        """Forget the modules that a run has imported. A library's may have changed compiled code."""
        if sys.modules == self._modules:
            return True
        for name, module in list(sys.modules.items()):
            is_own = name in self._own_modules or name == "__main__" or is_own_module(name)
            if module is not self._modules.get(name) and not is_own:
                return False
        restore_items(sys.modules, self._modules)
        return True

    def _find_subclasses(self) -> list[list[int]]:
        return [list(map(id, type.__subclasses__(kind))) for kind in self._bases]

    def _probe(self) -> list[object] | None:
        """Return the state that is no reference, or None if some of it cannot be read."""
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            try:
                return [probe() for probe in self._probes]
            except Exception:  # noqa: BLE001 - as with a generator; each fork then has only one run
                return None


def _groups(objects: list[Any], owners: dict[int, type], owner: str) -> list[Group]:
    records = [
        Record(value, owners.get(id(value)), is_of_library=owner == "libraries")
        for value in objects
        if _may_change(value, owners) and not (owner == "model" and is_table(value))
    ]
    starts = range(0, len(records), GROUP_SIZE)
    return [Group(records[i : i + GROUP_SIZE], is_of_model=owner == "model") for i in starts]


def _may_change(value: Any, owners: dict[int, type]) -> bool:
    kind = value if issubclass(type(value), type) else owners.get(id(value))
    if kind is not None:
        return bool(kind.__flags__ & ON_HEAP) and not kind.__flags__ & IMMUTABLE
    # `SharedFork` hears of a function's new code or defaults, which is quicker than looking.
    is_watched_elsewhere = type(value) in (types.FunctionType, CACHE)
    return not (is_watched_elsewhere or native_base(value).__name__ in CONSTANT)


def _notices_its_end(value: Any) -> bool:
    """Return whether code can run, or a weak reference can break, when an object is freed.

    A table always has a weak reference from its own flags.
    """
    if issubclass(type(value), type):
        return any("__del__" in vars(base) for base in value.__mro__)
    is_code = type(value) in (types.FunctionType, types.ModuleType)
    return not (is_code or is_table(value)) and weakref.getweakrefcount(value) > 0


def _probe_in_model(value: Any) -> Callable[[], object] | None:
    if type(value) is types.FunctionType:
        return lambda: (value.__name__, value.__qualname__, value.__doc__, id(value.__dict__))
    if type(value) is CACHE:
        return value.cache_info if value.cache_info().currsize else None
    base = native_base(value)
    if base is set:
        return partial(fields_of_set, value)
    if base.__name__ == "ndarray":
        read = partial(pickle.dumps, value)
        if value.dtype.kind == "O":  # its bytes are the addresses of its objects
            read = partial(base.tobytes, value)  # type: ignore[attr-defined]
        return lambda: (read(), _layout_of(value))
    if is_table(value):
        return lambda: pickle.dumps([value, _added_attributes(value)])
    is_plain = base.__name__ in CONSTANT | TRANSPARENT or issubclass(base, BaseException)
    return None if is_plain else partial(pickle.dumps, value)


def _layout_of(array: Any) -> object:
    return array.shape, array.strides, array.dtype, array.flags.writeable


def _added_attributes(table: Any) -> dict[str, Any]:
    """Return the attributes that the model has given to an object of pandas. Its pickle lacks them."""
    attributes = getattr(table, "__dict__", {})
    of_pandas = getattr(table, "_internal_names_set", set()) | {"_attrs", "_cache"}
    return {name: value for name, value in attributes.items() if name not in of_pandas}


def _probe_in_library(value: Any) -> Callable[[], object] | None:
    base = native_base(value)
    is_iterator = hasattr(base, "__next__") and not hasattr(base, "fileno")
    if base.__name__ == "ndarray":
        return lambda: (base.tobytes(value), _layout_of(value))  # type: ignore[attr-defined]
    if base is types.GeneratorType:  # its variables are references
        return lambda: value.gi_frame and value.gi_frame.f_lasti
    if base.__name__ == "count":
        return partial(repr, value)
    return partial(pickle.dumps, value) if is_iterator or base.__name__ in BUFFERS else None
