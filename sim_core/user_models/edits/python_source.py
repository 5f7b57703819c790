"""Edit the constants of a Python script or parameter file, such as `BEDS = 20`.

The text is edited, because a value that is set after the import would come too late for lines such as
`CAPACITY = 2 * BEDS`. `model_process/calling/constants.py` finds the constants and their places.
"""

from __future__ import annotations

import ast
import math
from collections.abc import Iterator, Mapping
from typing import Any

from quorumlab.sim_core.model_process.calling.arguments import converted
from quorumlab.sim_core.model_process.calling.literals import Parsed, items_of
from quorumlab.sim_core.model_process.nested import REPLACE, key_text
from quorumlab.sim_core.user_models.edits.defaults import MAX_CHARACTERS, MAX_VALUES, Path, Values
from quorumlab.sim_core.user_models.edits.document import Document, Edits, is_same
from quorumlab.sim_core.user_models.edits.text import Text, spliced

COMPUTED = object()


class PythonSource(Document):
    """A script, with what `find_constants` has found in it.

    The script may be for a newer Python, so only its literals are parsed here.
    """

    def __init__(
        self, name: str, source: str, constants: list[Values], encoding: str = "utf-8"
    ) -> None:
        self._spans: dict[Path, list[tuple[int, int]]] = {}
        values: Values = {}
        conflicts: dict[Path, str] = {}
        for constant in constants:
            path = tuple(constant["path"])
            literal = constant["literal"]
            value = COMPUTED if literal is None else ast.literal_eval(literal)
            (values.setdefault(path[0], {}) if len(path) > 1 else values)[path[-1]] = value
            for keys, conflict in constant.get("item_conflicts", ()):
                conflicts[(*path, *map(key_text, keys))] = conflict
            if constant["conflict"]:
                conflicts[path] = constant["conflict"]
                continue
            for start, end in constant["spans"]:
                self._spans.setdefault(path, []).append((start, end))
                if isinstance(value, dict):
                    parsed = Parsed(f"({source[start:end]})")
                    self._scan(parsed, next(ast.iter_child_nodes(parsed.tree.body[0])), path, start)
        updated = [tuple(each["path"]) for each in constants if each.get("is_updated")]
        super().__init__(name, Text(source, encoding), values, conflicts, updated)
        self._updated = updated

    def constants(self, changes: Mapping[str, Any]) -> list[tuple[Path, str]]:
        """Return the `ascii` of each literal that should last through a run with these changes.

        Dictionaries are taken apart. Initial values and large tables are left out.
        """
        edits = dict(self._edits(changes, self._values, ()))
        return [
            (path, text)
            for path, value in _parts(self._values, edits, ())
            if value is not COMPUTED
            and not any(path[: len(each)] == each for each in (*self._updated, *self._conflicts))
            and len(text := ascii(value)) <= MAX_CHARACTERS
        ]

    def _scan(self, parsed: Parsed, node: ast.AST, path: Path, offset: int) -> None:
        """Note the spans of a dictionary's values, so that the others keep their text."""
        for key, value in (items_of(node) or {}).items():
            inner = (*path, key_text(key))
            start, end = (offset + each - len("(") for each in parsed.span(value))
            self._spans.setdefault(inner, []).append((start, end))
            self._scan(parsed, value, inner, offset)

    def _converted(self, value: Any, default: Any) -> Any:
        return converted(value, None if default is COMPUTED else default)

    def _edits(
        self, changes: Mapping[str, Any], values: dict[Any, Any], path: Path
    ) -> Iterator[tuple[Path, Any]]:
        for name, value in changes.items():
            if values.get(name) is COMPUTED and isinstance(value, dict) and not value.get(REPLACE):
                raise self._refusal(
                    (*path, name),
                    "it is computed, so its keys are unknown. Move the value to a constant of its "
                    f"own, or give the whole dictionary with {REPLACE}: true",
                )
        return super()._edits(changes, values, path)

    def _written(self, edits: Edits) -> str:
        new = []
        for path, value in edits.items():
            if path not in self._spans:
                raise self._refusal(path, "a class cannot be replaced whole. Set its attributes")
            text = _python(value)
            try:
                is_right = is_same(ast.literal_eval(text), value)
            except ValueError, SyntaxError:
                is_right = False
            if not is_right:
                raise self._refusal(path, "Python has no literal for this value. Use another")
            new += [(start, end, text) for start, end in self._spans[path]]
        return spliced(self._text.body, new)


def _parts(value: Any, edits: Edits, path: Path) -> Iterator[tuple[Path, Any]]:
    """Yield the paths and values of what is no dictionary, after some edits."""
    value = edits.get(path, value)
    if not isinstance(value, dict):
        yield path, value
    elif not path or len(value) <= MAX_VALUES:
        for key, part in value.items():
            yield from _parts(part, edits, (*path, key if type(key) is str else key_text(key)))


def _python(value: Any) -> str:
    """Return a value's repr, but in ASCII, with sets in a fixed order and a literal for infinity."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{_python(k)}: {_python(part)}" for k, part in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(_python, value))}]"
    if isinstance(value, tuple):
        items = ", ".join(map(_python, value))
        return f"({items},)" if len(value) == 1 else f"({items})"
    if isinstance(value, set) and value:
        return "{" + ", ".join(sorted(map(_python, value))) + "}"
    if isinstance(value, float) and math.isinf(value):
        return repr(value).replace("inf", "1e999")
    return ascii(value)
