"""Write the tables of docs/reference/configuration.md from the schema and the files of conf/.

    .venv/bin/python docs/write_configuration.py

Meanings and ranges are those of `quorumlab.sim_core.config`, defaults those of `quorumlab run`: what conf/
says, and what the schema says where conf/ is silent.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from omegaconf import OmegaConf

from quorumlab.sim_core.models.external.settings import ExternalExperiment
from quorumlab.sim_core.models.network.model import NetworkExperiment
from quorumlab.sim_core.network.settings import NetworkConfig

DOCS = Path(__file__).resolve().parent
CONF = DOCS.parent / "conf"
BASE = (CONF / "config.yaml", CONF / "model" / "network.yaml")
"""The files with the defaults of an experiment with networks."""
PAGE = DOCS / "reference" / "configuration.md"
BEGIN = "<!-- written by docs/write_configuration.py: begin -->"
END = "<!-- written by docs/write_configuration.py: end -->"
HEAD = "| key | default | range | unit | meaning |\n|---|---|---|---|---|"

UNITS = {
    "attachments": "edges",
    "attempts": "attempts",
    "batch": "proposals and decisions",
    "blacklist_capacity": "signatures",
    "bins": "bins",
    "blocked": "per flow",
    "committee": "nodes",
    "competence": "probability",
    "day_amplitude": "standard deviations",
    "drift": "standard deviations per 1,000 steps",
    "duration": "steps",
    "every": "steps",
    "fanout": "neighbours",
    "features": "features",
    "first_infected": "nodes",
    "flows_per_node": "flows per step",
    "from_step": "step",
    "half_width": "the metric's",
    "within": "the metric's",
    "height": "levels",
    "intensity": "factor",
    "join_step": "step",
    "lags": "values",
    "latency": "steps",
    "learning_rate": "weight",
    "loss": "probability",
    "match_radius": "scales",
    "max_benign_coverage": "share of recent flows",
    "max_in_flight": "batches",
    "max_overflow": "connections",
    "max_runs": "runs",
    "mean_degree": "neighbours",
    "neighbours": "neighbours",
    "partitions": "processes",
    "nice": "levels",
    "maximum": "runs per point",
    "min_support": "flows",
    "min_nodes": "nodes",
    "port": "none",
    "min_turnout": "share of nodes",
    "missed": "per flow",
    "pool_size": "connections",
    "mixture_alpha": "none",
    "nodes": "nodes",
    "num_cpus": "processes",
    "replicates": "runs per point",
    "relative": "share of the mean",
    "seed": "none",
    "segments_at_once": "segments",
    "start": "step",
    "steps": "steps",
    "intervention.step": "step",
    "refit_every": "steps",
    "rewire": "probability",
    "design.samples": "draws",
    "optimise.trials": "points",
    "slack": "standard deviations",
    "smallest_effect": "share of the mean",
    "split_alpha": "none",
    "transmission": "probability",
    "trees": "trees",
    "value": "score",
    "wal_checkpoint_pages": "pages",
    "vote_deadline": "steps",
    "wake_reputation": "mean reputation",
    "warmup_flows": "flows per node",
    "weight": "weight",
    "window": "flows",
    "accept_probability": "probability",
    "alpha": "probability",
    "auroc_every": "steps",
    "confirm": "runs per point",
    "count": "nodes",
    "cpus": "CPUs",
    "detector.samples": "flows",
    "levels": "values",
    "lifetime": "steps",
    "min_history": "flows",
    "min_scale": "standard deviations",
    "minimum": "runs per point",
    "optimise.batch": "points",
    "ridge": "none",
    "size_limit": "share of the window",
    "experiment.until.step": "runs per point",
    "unseen_neighbours": "flows",
    "unseen_radius": "scales",
    "width": "cells",
}
"""Unit of each number by the last part of its key; see also SUFFIXES."""
SUFFIXES = {
    "_percent": "%",
    "share": "share",
    "_rate": "per step",
    "_days": "days",
    "_hours": "hours",
    "_steps": "steps",
    "_seconds": "s",
    "_mb": "MiB",
}

Schema = dict[str, Any]


def generated() -> str:
    """Return the generated part of the page."""
    schema = NetworkExperiment.model_json_schema()
    results, rest = [], []
    del schema["properties"]["model"]  # each model's schema knows only its own name
    for name, field in schema["properties"].items():
        part = "\n\n".join(section(name, field, schema["$defs"]))
        (results if name in NetworkConfig.model_fields else rest).append(part)
    return "\n\n".join(
        [
            "## Your own model",
            *own_model(),
            "## The built-in model",
            "These keys affect results.",
            *results,
            "## Execution, storage and analysis",
            *rest,
        ]
    )


def own_model() -> Iterator[str]:
    """Yield the keys that only a user's model has, and its defaults for the shared ones."""
    schema = ExternalExperiment.model_json_schema()
    values: Any = OmegaConf.to_container(OmegaConf.load(CONF / "model" / "external.yaml"))
    shared = NetworkExperiment.model_fields.keys() - {"metrics"}  # same name, another meaning
    own = {name: field for name, field in schema["properties"].items() if name not in shared}
    yield "[Adapt to your model](../guides/model-options.md) has examples."
    rows = table("", schema | {"properties": own}, values, schema["$defs"])
    yield "\n".join([HEAD, *map(str, rows)])
    yield "These keys have other defaults than for the built-in model:"
    text = (CONF / "model" / "external.yaml").read_text("utf-8")
    found = re.findall(r"^(\w+):\n +(\w+): (\S+)(?: # (?:null: )?(.+))?$", text, flags=re.MULTILINE)
    yield "\n".join(
        f"- `{name}.{key}={value}`" + (f": {comment}" if comment else "")
        for name, key, value, comment in found
        if name in shared
    )


def section(name: str, field: Schema, definitions: Schema) -> Iterator[str]:
    """Yield the paragraphs about one top-level key: its choices, and a table of their keys."""
    yield f"### {name}"
    folder = CONF / name
    chosen, purpose = default_choices().get(name, ("", ""))
    if purpose:
        yield f"{purpose[0].upper()}{purpose[1:]}. Default: `{name}={chosen}`."
    shapes = [definitions[ref] for ref in references(field)]
    if not shapes:
        yield f"{HEAD}\n{row_of(name, field, conf_default(base_values(), name, field))}"
        return
    files = {path.stem: path for path in sorted(folder.glob("*.yaml"))}
    if not files:
        yield shapes[0]["description"]
        rows = list(table(name, shapes[0], base_values()[name], definitions))
        if rows:
            yield "\n".join([HEAD, *map(str, rows)])
        return
    members = {}
    for shape in shapes:
        named = shape["properties"].get("kind", {})
        kinds = [chosen] if len(shapes) == 1 else named.get("enum") or [named["const"]]
        for kind in kinds:
            values = OmegaConf.to_container(OmegaConf.load(files[kind]))
            members[kind] = list(table(name, shape, values, definitions))
    rows, others = merged_rows(members)
    lines = []
    for stem, path in files.items():
        line = f"- `{name}={stem}`: {first_comment(path)}"
        lines.append(f"{line} Here {', '.join(others[stem])}." if others.get(stem) else line)
    yield "\n".join(lines)
    if rows:
        yield "\n".join([HEAD, *map(str, rows)])
    yield from entries(name, shapes, files, chosen, definitions)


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
    merged, others = [], dict[str, list[str]]()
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


def entries(
    name: str, shapes: list[Schema], files: dict[str, Path], chosen: str, definitions: Schema
) -> Iterator[str]:
    """Yield the keys of list entries, and the default entries."""
    values = OmegaConf.to_container(OmegaConf.load(files[chosen]))
    assert isinstance(values, dict)
    lists = {key: item for shape in shapes for key, item in shape["properties"].items()}
    for key, item in lists.items():
        if "$ref" in item.get("items", {}):
            entry = definitions[item["items"]["$ref"].rpartition("/")[2]]
            yield f"Entries of `{name}.{key}`: {lower_first(entry['description'])}"
            yield "\n".join([HEAD, *map(str, table("", entry, {}, definitions))])
            listed = OmegaConf.to_yaml(OmegaConf.create({key: values[key]})).strip()
            yield f"By default:\n\n```yaml\n{listed}\n```"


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
    return Row(key, default, allowed(field), unit(key, field), meaning)


class Row(NamedTuple):
    """One key."""

    key: str
    default: str
    allowed: str = ""
    unit: str = ""
    meaning: str = ""
    of: str = ""
    """Choices that have it, where not all do."""

    def __str__(self) -> str:
        """Return the row as Markdown."""
        meaning = f"{self.of}: {self.meaning}" if self.of else self.meaning
        cells = [f"`{self.key}`", self.default, self.allowed, self.unit, meaning]
        return f"| {' | '.join(cell.replace('|', chr(92) + '|') for cell in cells)} |"


def references(field: Schema) -> list[str]:
    """Return the names of the definitions that a field refers to."""
    found = [field, *field.get("oneOf", ()), *field.get("anyOf", ())]
    return [part["$ref"].rpartition("/")[2] for part in found if "$ref" in part]


def conf_default(values: Any, name: str, field: Schema) -> str:
    """Return a key's default as text: from conf/, or else from the schema."""
    value = values.get(name, field.get("default")) if isinstance(values, dict) else None
    if isinstance(value, list):
        return f"{len(value)} entries, see below" if value else "`[]`"
    if isinstance(value, bool) or value is None:
        return f"`{str(value).lower()}`" if value is not None else "`null`"
    if isinstance(value, float):
        return f"`{value:g}`"
    return f"`{value}`"


def allowed(field: Schema) -> str:
    """Return the range or the choices of a field as text.

    >>> allowed({"type": "number", "exclusiveMinimum": 0, "maximum": 1})
    '> 0, ≤ 1'
    """
    if "anyOf" in field:
        return ", or ".join(allowed(part) for part in field["anyOf"])
    if "oneOf" in field:
        return "a choice of its group"
    if "const" in field or "enum" in field:
        return ", ".join(f"`{choice}`" for choice in field.get("enum", [field.get("const")]))
    if "pattern" in field:
        return f"`{field['pattern']}`"
    marks = {"exclusiveMinimum": ">", "minimum": "≥", "exclusiveMaximum": "<", "maximum": "≤"}
    limits = [f"{mark} {number(field[key])}" for key, mark in marks.items() if key in field]
    if limits and field["type"] == "integer":
        limits.insert(0, "whole number")
    words = {
        "array": "list",
        "boolean": "`true`, `false`",
        "integer": "whole number",
        "null": "`null`",
        "object": "mapping",
        "number": "number",
        "string": "text",
    }
    return " ".join(limits).replace(" ≤", ", ≤").replace(" <", ", <") or words[field["type"]]


def number(value: float) -> str:
    """Return a limit as text.

    >>> number(1000000), number(2**63), number(0.5)
    ('1,000,000', '2^63', '0.5')
    """
    if value == 2**63:
        return "2^63"
    return f"{value:,.0f}" if value == int(value) else f"{value:g}"


def unit(key: str, field: Schema) -> str:
    """Return the unit of a field; only numbers have one.

    Raises:
        KeyError: neither UNITS nor SUFFIXES has it.
    """
    kinds = {part.get("type") for part in [field, *field.get("anyOf", ())]}
    if not kinds & {"integer", "number"}:
        return ""
    last = key.rpartition(".")[2]
    known = UNITS.get(key) or UNITS.get(last)
    if known is not None:
        return known.replace("none", "")
    for ending, words in SUFFIXES.items():
        if last.endswith(ending):
            return words
    raise KeyError(f"{key}: enter its unit in UNITS of {__file__}")


def base_values() -> Any:
    """Return the keys that belong to no group."""
    return OmegaConf.to_container(OmegaConf.merge(*map(OmegaConf.load, BASE)))


def default_choices() -> dict[str, tuple[str, str]]:
    """Return, per group, the default choice and what the group is for, from the defaults list."""
    text = "".join(path.read_text("utf-8") for path in BASE)
    found = re.findall(r"^ +- /?(\w+): (\w+) # (.+)$", text, flags=re.MULTILINE)
    return {group: (choice, purpose) for group, choice, purpose in found}


def first_comment(path: Path) -> str:
    """Return the description in the first line of a file in conf/."""
    return path.read_text("utf-8").splitlines()[0].removeprefix("#").strip()


def lower_first(text: str) -> str:
    """Return a sentence that can follow a colon.

    >>> lower_first("One attack.")
    'one attack.'
    """
    return text[:1].lower() + text[1:]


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
