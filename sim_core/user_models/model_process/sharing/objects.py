"""Find the Python objects that a run could change, and sort them by their owner.

The search starts at the loaded modules, and follows the references that the garbage collector knows. What
a library can reach without passing through the model's own code belongs to the library. The rest is the
model's. Objects of this package are kept apart, because the server changes them between forks.
"""

from __future__ import annotations

import functools
import gc
import sys
import types
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Collection, Iterable
from typing import Any, NamedTuple

from ..protocol import PACKAGE_FOLDER

# Bits of `type.__flags__`.
NOT_INSTANTIABLE = 1 << 7
IMMUTABLE = 1 << 8
ON_HEAP = 1 << 9
CACHE: Any = type(functools.lru_cache(len))
CONTAINERS = frozenset((dict, list, set, tuple, deque, defaultdict, Counter, OrderedDict))
SKIPPED = frozenset((str, bytes, int, float, bool, type(None), types.CodeType, types.FrameType))


class Objects(NamedTuple):
    """All objects that modules can reach."""

    of_model: list[Any]
    of_libraries: list[Any]
    of_quorumlab: list[Any]


def find_objects(own_modules: Collection[str], others: Iterable[object]) -> Objects:
    """Return the objects of the model's own modules, of libraries, and of this package and `others`."""
    modules = {name: m for name, m in sys.modules.items() if issubclass(type(m), types.ModuleType)}
    own = [module for name, module in modules.items() if name in own_modules]
    ours = [module for module in modules.values() if _is_of_this_package(module)]
    names = {vars(module).get("__name__") for module in (*own, *ours)}
    not_of_libraries = {id(part) for module in (*own, *ours) for part in (module, vars(module))}

    def is_of_library(value: Any) -> bool:
        return id(value) not in not_of_libraries and _module_of(value) not in names

    seen = {id(sys.modules)}
    of_libraries = _reachable(list(modules.values()), seen, is_of_library, _parts_in_library)
    not_of_model = {id(part) for module in ours for part in (module, vars(module))}
    our_names = {vars(module).get("__name__") for module in ours}

    def is_of_model(value: Any) -> bool:
        return id(value) not in not_of_model and _module_of(value) not in our_names

    # An object of the model's class may be held only by a library.
    held = [part for part in gc.get_referents(*of_libraries) if _module_of(part) in own_modules]
    # A container that both can reach is the model's, since that is compared more closely.
    namespaces = {id(vars(module)) for module in modules.values()}
    namespaces |= {id(attributes_of_class(v)) for v in of_libraries if issubclass(type(v), type)}
    containers = {id(value) for value in of_libraries if type(value) in CONTAINERS} - namespaces
    seen -= containers
    of_model = _reachable([*own, *held], seen, is_of_model, _parts_in_model)
    shared = containers & seen
    seen |= containers
    of_libraries = [value for value in of_libraries if id(value) not in shared]
    of_quorumlab = _reachable([*ours, *others], seen, lambda _: True, _parts_in_library)
    return Objects(of_model, of_libraries, of_quorumlab)


def native_base(value: object) -> type:
    """Return the class in compiled code that holds an object's state.

    >>> import collections
    >>> native_base(collections.Counter()), native_base(collections.UserDict())
    (<class 'dict'>, <class 'object'>)
    """
    kind: Any = type(value)
    return _native_base_of_class(kind)


@functools.cache
def _native_base_of_class(kind: type) -> type:
    for base in kind.__mro__:
        is_compiled = type(vars(base).get("__new__")) is types.BuiltinFunctionType
        if is_compiled or base.__flags__ & NOT_INSTANTIABLE or not base.__flags__ & ON_HEAP:
            return base
    return object


def attributes_of_class(kind: type) -> dict[str, Any]:
    """Return the dictionary behind `vars(kind)`."""
    attributes: dict[str, Any] = gc.get_referents(type.__dict__["__dict__"].__get__(kind))[0]
    return attributes


def is_table(value: object) -> bool:
    """Return whether an object is of pandas. Such objects fill caches whenever they are read."""
    return str(type(value).__module__).startswith("pandas")


def _reachable(
    roots: list[Any],
    seen: set[int],
    is_wanted: Callable[[Any], bool],
    parts_of: Callable[[Any], list[Any]],
) -> list[Any]:
    found = []
    waiting = list(roots)
    while waiting:
        value = waiting.pop()
        if type(value) in SKIPPED or id(value) in seen or not is_wanted(value):
            continue
        seen.add(id(value))
        found.append(value)
        waiting += parts_of(value)
    return found


def _parts_in_model(value: Any) -> list[Any]:
    if native_base(value).__name__ == "ndarray" and value.dtype.kind == "O":
        return list(value.flat)  # the garbage collector does not know them
    return [] if is_table(value) else _parts(value)


def _parts_in_library(value: Any) -> list[Any]:
    """A library's `lru_cache` only remembers what it would compute again."""
    return [vars(value)] if type(value) is CACHE else _parts(value)


def _parts(value: Any) -> list[Any]:
    kind = type(value)
    if kind.__name__ == "_abc_data":  # `ProcessSettings` notices a newly registered class
        return []
    if issubclass(kind, type):
        return [attributes_of_class(value), *gc.get_referents(value)]
    parts = gc.get_referents(value)
    if kind.__dictoffset__:  # Python makes this dictionary only when it is first needed
        try:
            parts.append(object.__getattribute__(value, "__dict__"))
        except AttributeError:
            return parts
    return parts


def _module_of(value: Any) -> object:
    """Return the name of the module that defines a function, a class, or an object's class."""
    kind = type(value)
    if kind is types.FunctionType:
        return value.__globals__.get("__name__")
    name = type.__dict__["__module__"].__get__(value if issubclass(kind, type) else kind)
    return name if type(name) is str else None


def _is_of_this_package(module: types.ModuleType) -> bool:
    return str(vars(module).get("__file__")).startswith(PACKAGE_FOLDER)
