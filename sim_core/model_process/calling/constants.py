"""Find the constants of a script that a run can set, without running the script.

A run sets a constant by replacing its value in the source, so each entry says where that value is.
Constants are looked for at the top level, under `if __name__ == "__main__"`, in `main()`, and in
the bodies of classes. Replacing a value has no effect if the script assigns the name again, and a
sweep would then silently compare equal runs. So `assignments` finds all other assignments:

    BEDS = 10               can be set
    stock = 50              can be set, as an initial value (`is_updated`),
    stock -= 1                  because this line only updates it
    RATE = 0.1              has a `conflict`,
    RATE = 0.2                  because this line replaces it
"""

from __future__ import annotations

import ast
import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, NamedTuple

from ..protocol import Unusable, Values
from .assignments import Assignment, Path, assignments_in, targets_of
from .literals import Parsed, literal_of

MAIN_TESTS = ("__name__ == '__main__'", "'__main__' == __name__")
EMPTY_LITERALS = ("[]", "{}", "()")
EMPTY_CALLS = ("list", "set", "tuple", "deque", "Counter", "OrderedDict")
NO_PARAMETER = re.compile(r"_|__\w+__")


class Site(NamedTuple):
    """An assignment whose value can be replaced."""

    target: ast.Name
    value: ast.expr
    is_shared: bool
    """As in `a = b = 1`."""
    owner: ast.ClassDef | None


def find_constants(source: str, name: str) -> list[Values]:
    """Return an entry of JSON values for each name that is assigned where a run can set it.

    An entry has:
        path: the name, after that of its class.
        spans: where its values are, in characters.
        literal: the repr of the value, or None if it is computed.
        conflict: why setting it might have no effect, or None.
        is_updated: whether the script goes on to change it, so that it is an initial value.
        item_conflicts: keys and a conflict for each item that is assigned, as in `a["b"] = 1`.

    Raises:
        Unusable: the source is no Python that this interpreter reads.
    """
    try:
        parsed = Parsed(source)
    except (SyntaxError, ValueError) as error:
        raise Unusable(
            f"{name}, line {getattr(error, 'lineno', 1)}: {error.args[0]}. "
            "Correct it, or use the Python version that it was written for"
        ) from None
    top = list(_top_level(parsed.tree.body))
    functions = (ast.FunctionDef, ast.AsyncFunctionDef)
    main = [node for node in top if isinstance(node, functions) and node.name == "main"]
    assignments = assignments_in(parsed.tree, main)
    updates = {each.node for found in assignments.values() for each in found if each.is_update}
    sites: dict[Path, list[Site]] = defaultdict(list)
    bodies = [(None, top), *((None, each.body) for each in main)]
    for owner, body in [*bodies, *((each, each.body) for each in _classes(top))]:
        for site in _sites(body, owner):
            if site.target not in updates:
                sites[(owner.name, site.target.id) if owner else (site.target.id,)].append(site)
    classes = {path[:1] for path in sites if len(path) > 1}
    entries = []
    for path, found in sites.items():
        rivals = assignments[path]
        if len(path) > 1:  # another class of the same name replaces this one
            owners = [site.owner for site in found]
            others = [each for each in assignments[path[:1]] if not each.is_update]
            rivals = rivals + [each for each in others if each.node not in owners]
        rivals = rivals + list(map(Assignment, _overriding(path, found[0], parsed.tree)))
        if path not in classes:
            entries.append(_entry(path, found, rivals, parsed))
    return sorted(entries, key=lambda entry: entry["spans"])


def _overriding(path: Path, site: Site, tree: ast.Module) -> Iterator[ast.AST]:
    """Yield what may replace a constant without naming it: a later `import *`, or `Settings(4)`."""
    if site.owner is None:
        for node in tree.body:
            is_star = isinstance(node, ast.ImportFrom) and node.names[0].name == "*"
            if is_star and node.lineno > site.target.lineno:
                yield node
        return
    fields = [
        ast.unparse(each.target) for each in site.owner.body if isinstance(each, ast.AnnAssign)
    ]
    has_constructor = any(getattr(each, "name", "") == "__init__" for each in site.owner.body)
    for call in ast.walk(tree) if path[1] in fields and not has_constructor else ():
        is_of_owner = isinstance(call, ast.Call) and getattr(call.func, "id", "") == path[0]
        if is_of_owner and len(getattr(call, "args", ())) > fields.index(path[1]):
            yield call


def _top_level(body: list[ast.stmt]) -> Iterator[ast.stmt]:
    for node in body:
        if isinstance(node, ast.If) and ast.unparse(node.test) in MAIN_TESTS:
            yield from _top_level(node.body)
        else:
            yield node


def _classes(top: list[ast.stmt]) -> Iterator[ast.ClassDef]:
    """Yield the classes that are no enumerations."""
    enums = set()
    for node in top:
        if isinstance(node, ast.ClassDef):
            bases = [ast.unparse(base) for base in node.bases]
            if any(base.endswith(("Enum", "Flag")) or base in enums for base in bases):
                enums.add(node.name)
            else:
                yield node


def _sites(body: list[ast.stmt], owner: ast.ClassDef | None) -> Iterator[Site]:
    for node in body:
        for target, value in targets_of(node):
            is_named = isinstance(target, ast.Name) and not NO_PARAMETER.fullmatch(target.id)
            if is_named and isinstance(target, ast.Name) and not _is_empty(value):
                yield Site(target, value, len(getattr(node, "targets", ())) > 1, owner)


def _is_empty(value: ast.expr) -> bool:
    if isinstance(value, ast.Call) and not value.args and not value.keywords:
        return ast.unparse(value.func).rpartition(".")[2] in (*EMPTY_CALLS, "dict")
    return literal_of(value) in EMPTY_LITERALS


def _entry(path: Path, sites: list[Site], assignments: list[Assignment], parsed: Parsed) -> Values:
    name = ".".join(path)
    targets = [site.target for site in sites]
    literals = [literal_of(site.value) for site in sites]
    others = [each for each in assignments if each.node not in targets]
    rivals = [each.node for each in others if not each.is_update and not each.keys]
    conflict = None
    if rivals or (len(sites) > 1 and (None in literals or len(set(literals)) > 1)):
        conflict = _conflict(name, targets + rivals)
    elif shared := [site.target.lineno for site in sites if site.is_shared]:
        conflict = (
            f"{name} shares its value with another name in line {shared[0]}. "
            "Give it an assignment of its own"
        )
    items = [each for each in others if each.keys and not each.is_update]
    is_dictionary = (literals[0] or "").startswith("{")
    return {
        "path": list(path),
        "spans": sorted(parsed.span(site.value) for site in sites),
        "literal": literals[0],
        "conflict": conflict,
        "is_updated": any(each.is_update for each in others) or bool(items and not is_dictionary),
        "item_conflicts": [
            [list(each.keys), _conflict(ast.unparse(each.node), [*targets, each.node])]
            for each in items
            if is_dictionary
        ],
    }


def _conflict(name: str, nodes: list[Any]) -> str:
    lines = sorted({node.lineno for node in nodes})
    numbers = ", ".join(map(str, lines))
    where = f"lines {numbers}" if len(lines) > 1 else f"line {numbers}"
    return (
        f"{name} gets a value more than once ({where}), so setting it might have no effect. "
        "Keep one assignment, or write {{NAME}} at the one that you mean and set templates=[FILE]"
    )
