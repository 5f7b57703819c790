"""Resolve an expression such as `config.SETTINGS["ward"]` without executing any code.

The other modules of this package inspect the user's source while the user's objects are in memory.
`eval` could call a property or add a key to a `defaultdict`, so only stored attributes and items
are followed.
"""

from __future__ import annotations

import ast
import builtins
import inspect
import sys
from collections.abc import Iterable, Mapping
from types import MemberDescriptorType, ModuleType
from typing import Any

from quorumlab.flows.python.imported.sources import is_own

UNKNOWN = object()
"""Marks a value that cannot be determined without executing code."""


def value_at(node: ast.AST, variables: Mapping[str, Any]) -> Any:
    """Return the value of `a`, `a.b` or `a[KEY]` with a constant key, or else `UNKNOWN`.

    >>> value_at(ast.parse("a['b'][0]", mode="eval").body, {"a": {"b": [7]}})
    7
    """
    match node:
        case ast.Name(name):
            return variables.get(name, vars(builtins).get(name, UNKNOWN))
        case ast.Attribute(owner, name):
            return attribute_of(value_at(owner, variables), name)
        case ast.Subscript(owner, ast.Constant(key)):
            return item_of(value_at(owner, variables), key)
    return UNKNOWN


def attribute_of(owner: object, name: str) -> Any:
    """Return a stored attribute of an object or of its class, or else `UNKNOWN`."""
    if owner is UNKNOWN:
        return UNKNOWN
    attribute = inspect.getattr_static(owner, name, UNKNOWN)
    if isinstance(attribute, MemberDescriptorType) and not isinstance(owner, type):  # a slot
        return getattr(owner, name, UNKNOWN)
    return attribute


def item_of(owner: object, key: object) -> Any:
    """Return an item of a dictionary, list or tuple, or else `UNKNOWN`."""
    if isinstance(owner, dict):
        return dict.get(owner, key, UNKNOWN)
    if isinstance(owner, list | tuple) and isinstance(key, int) and 0 <= key < len(owner):
        return owner[key]
    return UNKNOWN


def root_of(node: ast.AST) -> str | None:
    """Return the variable at the beginning of `a.b[0].c`."""
    while isinstance(node, ast.Attribute | ast.Subscript):
        node = node.value
    return node.id if isinstance(node, ast.Name) else None


def iterated_by(items: ast.expr) -> ast.expr:
    """Return the container that a loop iterates over, such as `wards` for `wards.values()`."""
    match items:
        case ast.Call(ast.Attribute(container, "values" | "items"), []):
            return container
        case ast.Call(ast.Name("enumerate" | "sorted" | "reversed" | "list"), [container, *_]):
            return iterated_by(container)
    return items


def word_of(node: ast.AST) -> str:
    """Return the name of a variable or an attribute, and an empty string for any other node."""
    return getattr(node, "id", "") or str(getattr(node, "attr", ""))


def words_in(nodes: Iterable[ast.AST]) -> set[str]:
    """Return the names of the variables and attributes among the nodes."""
    return set(map(word_of, nodes))


def module_of(value: object) -> str:
    """Return a module's name. For any other value, return the name of its defining module.

    For an instance, this is the module of its class.
    """
    if isinstance(value, ModuleType):
        return value.__name__
    return str(getattr(value, "__module__", None) or type(value).__module__)


def is_of_own_module(value: object) -> bool:
    """Return whether a value is one of the user's modules, or is defined in such a module."""
    name = module_of(value)
    return name in sys.modules and is_own(sys.modules[name])
