"""Edit the values of a YAML file.

`Loader` notes the `Place` of each value in the text, and a new value replaces that span on one line.
Three features of YAML need care:

    base: &usual {beds: 20}     # an anchor: a new value here also changes its aliases
    north: *usual               # an alias: it can be replaced whole, but not in a part
    south:
      <<: *usual                # a merge: `beds: 30` is inserted before this line, and overrides it

The value of an alias or a merged key follows its anchor, so it is not recorded as a default. Nor is a
value that YAML 1.1 and 1.2 read differently, such as `NO` or `010`, since the model may use either.
A value with a custom tag is refused, because only the model can read it.
"""

from __future__ import annotations

import datetime as dt
import json
import math
import re
from typing import Any, NamedTuple

import yaml  # type: ignore[import-untyped]

from quorumlab.sim_core.model_process.nested import key_text
from quorumlab.sim_core.user_models.edits.defaults import Path
from quorumlab.sim_core.user_models.edits.document import (
    USE_TEMPLATE,
    Document,
    Edits,
    unreadable,
)
from quorumlab.sim_core.user_models.edits.text import decoded, spliced

STANDARD = "tag:yaml.org,2002:"
MERGE = f"{STANDARD}merge"
TUPLE = f"{STANDARD}python/tuple"
COLON = re.compile(r"\s*:(?:(?:[ \t]+[&!|>]\S*)*(?P<comment>[ \t]+#[^\r\n]*))?")
TWO_READINGS = re.compile(
    r"NO|YES|ON|OFF|[-+]?([1-9]\d*(:[0-5]?\d)+(\.\d*)?|0+([1-7]\d+|\d*[89]\d*)|0o[0-7]+)"
)
"""YAML 1.1 and 1.2 read these differently. `yes` and `no` in small letters are meant as booleans."""
SPECIAL_FLOATS = {"inf": ".inf", "-inf": "-.inf", "nan": ".nan"}


class Place(NamedTuple):
    """The span that a new value replaces, and what is written around it."""

    start: int
    end: int
    before: str = ""
    after: str = ""


class Loader(yaml.SafeLoader):  # type: ignore[misc]
    """Reads `1e-5` as a number, builds nothing for custom tags, and notes where values are."""

    def __init__(self, body: str) -> None:
        super().__init__(body)
        self.body = body
        self.places: dict[Any, Place] = {}
        """By the node of the value's key."""
        self.keys_of_aliases: set[Any] = set()
        self._end = 0

    def compose_node(self, parent: Any, index: Any) -> Any:
        """Compose a node. If it is a value of a mapping, `index` is the node of its key."""
        event = self.peek_event()
        node = super().compose_node(parent, index)
        start = event.start_mark.index
        is_alias = isinstance(event, yaml.AliasEvent)
        is_block = isinstance(event, yaml.CollectionStartEvent) and not event.flow_style
        if not is_block:  # a block ends with its last value, and not at the next key
            end = (event if is_alias else node).end_mark.index
            self._end = start + len(self.body[start:end].rstrip(" \t\r\n"))
        colon = isinstance(index, yaml.Node) and COLON.match(self.body, index.end_mark.index)
        if colon:
            before = f"&{event.anchor} " if event.anchor and not is_alias else ""
            before += "!!python/tuple " if node.tag == TUPLE else ""
            if is_block or start == self._end:
                start = self.body.index(":", colon.start()) + 1
                before = f" {before}"
            is_replaced = colon["comment"] and start <= colon.start("comment") < self._end
            self.places[index] = Place(
                start, self._end, before, colon["comment"] if is_replaced else ""
            )
            if is_alias:
                self.keys_of_aliases.add(index)
        return node

    def construct_custom(self, node: Any) -> Any:
        """Return the keys of a mapping with a custom tag. Only the model knows other such values."""
        if isinstance(node, yaml.MappingNode):
            return self.construct_mapping(node, deep=True)
        return self.construct_sequence(node, deep=True) if node.tag == TUPLE else object()


Loader.add_constructor(None, Loader.construct_custom)
Loader.add_implicit_resolver(
    f"{STANDARD}float", re.compile(r"[-+]?(\d+\.?\d*|\.\d+)[eE][-+]?\d+$"), list("-+.0123456789")
)


class YamlFile(Document):
    """One YAML document."""

    def __init__(self, name: str, content: bytes) -> None:
        text = decoded(content)
        self._places: dict[Path, Place] = {}
        self._tags: dict[Path, str] = {}
        self._following: set[Path] = set()
        """Values without a default of their own: they change with an anchor, or with YAML's version."""
        conflicts: dict[Path, str] = {}
        try:
            loader = Loader(text.body)
            root = loader.get_single_node()
            self._scan(loader, root, (), conflicts)
            values = _values(text.body)
        except yaml.MarkedYAMLError as error:
            reason = ", ".join(filter(None, (error.context, error.problem)))
            raise unreadable(f"{name}, line {error.problem_mark.line + 1}", reason) from None
        except (yaml.YAMLError, ValueError) as error:
            raise unreadable(name, "invalid YAML: " + str(error).partition("\n")[0]) from None
        super().__init__(name, text, values, conflicts, self._following)

    def _scan(self, loader: Loader, node: Any, path: Path, conflicts: dict[Path, str]) -> None:
        """Note the places of a mapping's values, and of those in them."""
        if not isinstance(node, yaml.MappingNode):
            return
        for key, value in node.value:
            if key.tag == MERGE:  # a key before `<<` overrides what is merged
                at = key.start_mark.index
                indent = " " * key.start_mark.column
                line_end = "\r\n" if "\r\n" in loader.body else "\n"
                after = ", " if node.flow_style else line_end + indent
                for merged in _merged_keys(value):
                    own = loader.construct_object(merged)
                    place = Place(at, at, f"{_yaml(own)}: ", after)
                    if self._places.setdefault((*path, key_text(own)), place) is place:
                        self._following.add((*path, key_text(own)))
            elif key in loader.places:
                inner = (*path, key_text(loader.construct_object(key)))
                self._places[inner] = loader.places[key]
                if value.tag not in (*Loader.yaml_constructors, TUPLE):
                    self._tags[inner] = value.tag
                    if not isinstance(value, yaml.MappingNode):
                        conflicts[inner] = f"{'.'.join(inner)} {_tagged(value.tag)}"
                self._following.discard(inner)
                if key in loader.keys_of_aliases or _has_two_readings(value):
                    self._following.add(inner)
                else:
                    self._scan(loader, value, inner, conflicts)

    def _written(self, edits: Edits) -> str:
        new = []
        for path, value in edits.items():
            if path in self._tags:
                raise self._refusal(path, f"it {_tagged(self._tags[path])}")
            if path not in self._places:
                raise self._refusal(
                    path,
                    "its value comes from an alias (*NAME). Set it at the anchor (&NAME), "
                    "or write it out here",
                )
            start, end, before, after = self._places[path]
            new.append((start, end, before + _yaml(value) + after))
        body = spliced(self._text.body, new)
        try:
            values = _values(body)
        except yaml.YAMLError:  # such as an alias of an anchor that was replaced
            values = None
        self._expect(edits, values)
        return body


def _has_two_readings(node: Any) -> bool:
    is_plain = isinstance(node, yaml.ScalarNode) and node.style is None
    return is_plain and bool(TWO_READINGS.fullmatch(node.value))


def _values(body: str) -> Any:
    return Loader(body).get_single_data()


def _tagged(tag: str) -> str:
    return f"has the tag {tag}, which only the model can read. To set it, {USE_TEMPLATE}"


def _merged_keys(node: Any) -> list[Any]:
    if isinstance(node, yaml.SequenceNode):
        return [key for each in node.value for key in _merged_keys(each)]
    items = node.value if isinstance(node, yaml.MappingNode) else []
    return [k for key, part in items for k in (_merged_keys(part) if key.tag == MERGE else [key])]


def _yaml(value: Any) -> str:
    """Return a value on one line, which YAML 1.1 and 1.2 read alike.

    >>> _yaml({1: [1e-5, "no", None]})
    '{1: [1.0e-05, "no", null]}'
    """
    if isinstance(value, dict):
        return "{" + ", ".join(f"{_yaml(key)}: {_yaml(part)}" for key, part in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(_yaml, value))}]"
    if isinstance(value, set):
        return f"!!set {_yaml(dict.fromkeys(sorted(value, key=repr)))}"
    if isinstance(value, str):
        return str(yaml.safe_dump(value, default_style='"', width=math.inf)).rstrip("\n")
    if isinstance(value, float):
        return SPECIAL_FLOATS.get(repr(value)) or re.sub(r"^(-?\d+)e", r"\1.0e", repr(value))
    return value.isoformat() if isinstance(value, dt.date) else json.dumps(value)
