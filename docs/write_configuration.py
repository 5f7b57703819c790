"""Write the tables of docs/reference/configuration.md from the schema and the files of conf/.

    .venv/bin/python docs/write_configuration.py

Meanings and ranges are those of `quorumlab.sim_core.settings`, defaults those of `quorumlab run`: what conf/
says, and what the schema says where conf/ is silent.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from omegaconf import OmegaConf

from quorumlab.sim_core.built_in.adapter.model import NetworkExperiment
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.user_models.settings.external import ExternalExperiment

DOCS = Path(__file__).resolve().parent
CONF = DOCS.parent / "conf"
BASE = (CONF / "config.yaml", CONF / "model" / "network.yaml")
"""The files with the defaults of an experiment with networks."""
PAGE = DOCS / "reference" / "configuration.md"
BEGIN = "<!-- written by docs/write_configuration.py: begin -->"
END = "<!-- written by docs/write_configuration.py: end -->"
HEAD = "| Key | Default | Meaning (range) |\n|---|---|---|"
TOPICS = {
    "Signatures, votes and churn": ("signature", "voting", "response", "churn"),
    "Measurement and intervention": ("metrics", "intervention"),
    "Files, checkpoints and limits": ("workspace", "checkpoint", "limits", "output", "retention"),
    "Monitoring": ("adaptation", "monitoring", "alerts", "profiling", "logging"),
}
"""Small sections that share a heading and a table."""
DESCRIBED = {
    "adversary": "../built-in/model.md#77-vote",
    "consensus": "../built-in/model.md#78-decide",
    "design": "../guides/sweep.md#generate-points",
    "detector": "../built-in/detectors.md",
    "dissemination": "../built-in/model.md#76-disseminate",
    "topology": "../built-in/model.md#76-disseminate",
    "validation": "../guides/validation.md",
}
"""Groups whose choices another page explains."""

LOWER = {"exclusiveMinimum": ">", "minimum": "≥"}
UPPER = {"exclusiveMaximum": "<", "maximum": "≤"}

Schema = dict[str, Any]


def generated() -> str:
    """Return the generated part of the page."""
    schema = NetworkExperiment.model_json_schema()
    results = []
    rest = []
    fields = schema["properties"]
    del fields["model"]  # each model's schema knows only its own name
    topics: dict[str, dict[str, Schema]] = {}
    for name, field in fields.items():
        title = next((title for title, names in TOPICS.items() if name in names), name)
        topics.setdefault(title, {})[name] = field
    for title, members in topics.items():
        if (CONF / title).is_dir():
            parts = list(group(title, fields[title], schema["$defs"]))
        else:
            rows = table("", {"properties": members}, base_values(), schema["$defs"])
            parts = ["\n".join([HEAD, *map(str, rows)])]
        is_of_model = members.keys() <= NetworkConfig.model_fields.keys()
        (results if is_of_model else rest).extend([f"### {title}", *parts])
    return "\n\n".join(
        [
            "## Your own model",
            *own_model(),
            "## The built-in model",
            *results,
            "## Execution, storage and analysis",
            *rest,
        ]
    )


def own_model() -> Iterator[str]:
    """Yield the keys that only a user's model has, and its defaults for the shared ones."""
    schema = ExternalExperiment.model_json_schema()
    values: Any = OmegaConf.to_container(OmegaConf.load(CONF / "model" / "external.yaml"))
    # These two have the same name there, and another meaning.
    shared = NetworkExperiment.model_fields.keys() - {"metrics", "intervention"}
    own = {name: field for name, field in schema["properties"].items() if name not in shared}
    rows = table("", schema | {"properties": own}, values, schema["$defs"])
    yield "\n".join([HEAD, *map(str, rows)])
    text = (CONF / "model" / "external.yaml").read_text("utf-8")
    found = re.findall(r"^(\w+):\n +(\w+): (\S+)(?: # (?:null: )?(.+))?$", text, flags=re.MULTILINE)
    others = [
        f"`{name}.{key}={value}`" + (f" ({comment})" if comment else "")
        for name, key, value, comment in found
        if name in shared
    ]
    yield f"These defaults differ from those of the built-in model: {', '.join(others)}."


def group(name: str, field: Schema, definitions: Schema) -> Iterator[str]:
    """Yield the paragraphs about a folder of conf/: its choices, and a table of their keys."""
    chosen = default_choices()[name]
    shapes = [definitions[ref] for ref in references(field)]
    files = {path.stem: path for path in sorted((CONF / name).glob("*.yaml"))}
    members = {}
    for shape in shapes:
        named = shape["properties"].get("kind", {})
        kinds = [chosen] if len(shapes) == 1 else named.get("enum") or [named["const"]]
        for kind in kinds:
            values = OmegaConf.to_container(OmegaConf.load(files[kind]))
            members[kind] = list(table(name, shape, values, definitions))
    rows, others = merged_rows(members)
    if name in DESCRIBED:
        *most, last = (
            f"`{stem}`" + (f" (where {' and '.join(others[stem])})" if stem in others else "")
            for stem in files
            if stem != chosen
        )
        choices = f"{', '.join(most)} and {last}"
        yield f"The default is `{name}={chosen}`. The [other choices]({DESCRIBED[name]}) are {choices}."
    else:
        yield "\n".join(
            f"- `{name}={stem}`{' (default)' if stem == chosen else ''}: {first_comment(path)}"
            + (f" Here {', '.join(others[stem])}." if stem in others else "")
            for stem, path in files.items()
        )
    if rows:
        yield "\n".join([HEAD, *map(str, rows)])
    yield from entries(name, shapes, definitions)


def merged_rows(members: dict[str, list[Row]]) -> tuple[list[Row], dict[str, list[str]]]:
    """Return each key once, those of most choices first, and per choice the keys with another default.

    >>> rows, others = merged_rows({"a": [Row("k", "1")], "b": [Row("k", "1")], "c": [Row("k", "2")]})
    >>> [row.default for row in rows], others
    (['1'], {'c': ['`k` is 2']})
    """
    found: dict[tuple[str, str], dict[str, Row]] = {}
    for kind, rows in members.items():
        for row in rows:
            found.setdefault((row.key, row.meaning), {})[kind] = row
    merged = []
    others = dict[str, list[str]]()
    n_with_keys = sum(map(bool, members.values()))
    for by_kind in sorted(found.values(), key=len, reverse=True):
        defaults = [row.default for row in by_kind.values()]
        common = max(defaults, key=defaults.count)
        row = next(row for row in by_kind.values() if row.default == common)
        of = "" if len(by_kind) == n_with_keys else ", ".join(f"`{kind}`" for kind in by_kind)
        merged.append(row._replace(of=of))
        for kind, other in by_kind.items():
            if other.default != common:
                others.setdefault(kind, []).append(f"`{row.key}` is {other.default}")
    return merged, others


def entries(name: str, shapes: list[Schema], definitions: Schema) -> Iterator[str]:
    """Yield the keys of list entries."""
    lists = {key: item for shape in shapes for key, item in shape["properties"].items()}
    for key, item in lists.items():
        if "$ref" in item.get("items", {}):
            entry = definitions[item["items"]["$ref"].rpartition("/")[2]]
            yield f"Each entry of `{name}.{key}` has these keys:"
            yield "\n".join([HEAD, *map(str, table("", entry, {}, definitions))])


def table(prefix: str, shape: Schema, values: Any, definitions: Schema) -> Iterator[Row]:
    """Yield the rows of a mapping's keys; mappings inside of it are flattened."""
    for name, field in shape["properties"].items():
        key = f"{prefix}.{name}" if prefix else name
        if (name == "kind" and (CONF / prefix).is_dir()) or field.get("readOnly"):
            continue
        inner = next(iter(references(field)), None)
        if inner is None:
            default = "required" if name in shape.get("required", ()) else None
            yield row_of(key, field, default or conf_default(values, name, field))
            continue
        if field.get("default", ...) is None:
            meaning = field.get("description", definitions[inner]["description"])
            yield row_of(key, {"type": "object", "description": meaning}, "`null`")
        if prefix != "intervention":  # its sections are described where they belong
            yield from table(key, definitions[inner], values.get(name) or {}, definitions)


def row_of(key: str, field: Schema, default: str) -> Row:
    """Return the row of a field."""
    meaning = " ".join(field["description"].split())
    meaning = re.sub(r"(?<=\d)\*\*(?=\d)", "^", meaning)  # Markdown would read bold text
    parts = field.get("anyOf", [field])
    if default == "`null`" or "null" in meaning.lower():
        parts = [part for part in parts if part.get("type") != "null"]
    values = " or ".join(filter(None, (allowed(part, default, meaning) for part in parts)))
    return Row(key, default, values, meaning)


class Row(NamedTuple):
    """One key."""

    key: str
    default: str
    allowed: str = ""
    meaning: str = ""
    of: str = ""
    """Choices that have it, where not all do."""

    def __str__(self) -> str:
        """Return the row as Markdown."""
        meaning = f"{self.of}: {self.meaning}" if self.of else self.meaning
        if self.allowed:
            meaning += f" ({self.allowed})"
        cells = [f"`{self.key}`", self.default, meaning]
        return f"| {' | '.join(cell.replace('|', chr(92) + '|') for cell in cells)} |"


def references(field: Schema) -> list[str]:
    """Return the names of the definitions that a field refers to."""
    found = [field, *field.get("oneOf", ()), *field.get("anyOf", ())]
    return [part["$ref"].rpartition("/")[2] for part in found if "$ref" in part]


def conf_default(values: Any, name: str, field: Schema) -> str:
    """Return a key's default as text: from conf/, or else from the schema."""
    value = values.get(name, field.get("default")) if isinstance(values, dict) else None
    if isinstance(value, list):
        return f"{len(value)} entries" if value else "`[]`"
    if isinstance(value, bool) or value is None:
        return f"`{str(value).lower()}`" if value is not None else "`null`"
    if isinstance(value, float):
        return f"`{value:g}`"
    return f"`{value}`" if value != "" else "empty"


def allowed(field: Schema, default: str = "", meaning: str = "") -> str:
    """Return the range or the choices of a field, unless its default or meaning shows them.

    >>> allowed({"type": "number", "exclusiveMinimum": 0, "maximum": 1})
    '> 0, ≤ 1'
    >>> allowed({"type": "integer", "minimum": 1, "maximum": 9}), allowed({"type": "array"}, "`[]`")
    ('1–9', '')
    """
    if "const" in field or "enum" in field:
        choices = [f"`{choice}`" for choice in field.get("enum", [field.get("const")])]
        return "" if all(c in f"{default} {meaning}" for c in choices) else ", ".join(choices)
    if "pattern" in field:
        return f"`{field['pattern']}`"
    if field.get("type") == "null":
        return "`null`"
    if field.get("type") in ("array", "boolean") and default == "`null`":
        return "a list" if field["type"] == "array" else "`true`, `false`"
    low = [(mark, number(field[key])) for key, mark in LOWER.items() if key in field]
    high = [(mark, number(field[key])) for key, mark in UPPER.items() if key in field]
    if [mark for mark, _ in low + high] == ["≥", "≤"]:
        return f"{low[0][1]}–{high[0][1]}"
    return ", ".join(f"{mark} {value}" for mark, value in low + high)


def number(value: float) -> str:
    """Return a limit as text.

    >>> number(1000000), number(2**63), number(0.5)
    ('1,000,000', '2^63', '0.5')
    """
    if value == 2**63:
        return "2^63"
    return f"{value:,.0f}" if value == int(value) else f"{value:g}"


def base_values() -> Any:
    """Return the keys that belong to no group."""
    return OmegaConf.to_container(OmegaConf.merge(*map(OmegaConf.load, BASE)))


def default_choices() -> dict[str, str]:
    """Return the default choice of each group, from the defaults list."""
    text = "".join(path.read_text("utf-8") for path in BASE)
    return dict(re.findall(r"^ +- /?(\w+): (\w+) # .+$", text, flags=re.MULTILINE))


def first_comment(path: Path) -> str:
    """Return the description in the first line of a file in conf/."""
    return path.read_text("utf-8").splitlines()[0].removeprefix("#").strip()


def page_with(tables: str, page: str) -> str:
    """Return the page with everything between the markers replaced.

    >>> page_with("new", f"a {BEGIN} old {END} b").splitlines()[2]
    'new'
    """
    before, rest = page.split(BEGIN)
    _, after = rest.split(END)
    return f"{before}{BEGIN}\n\n{tables}\n\n{END}{after}"


if __name__ == "__main__":
    PAGE.write_text(page_with(generated(), PAGE.read_text("utf-8")), "utf-8")
