"""Generated pages are up to date, and the reference names everything that exists."""

from __future__ import annotations

import doctest
import importlib.util
import re
from collections.abc import Callable
from types import ModuleType
from typing import Any

import pytest

from quorumlab.flows.cli.application import COMMANDS
from quorumlab.flows.config.parse.hydra_errors import known_keys
from quorumlab.sim_core.built_in.adapter.mesa_view import NetworkModel
from quorumlab.sim_core.built_in.engine.entries import (
    ENTRIES,
    KINDS,
    METRIC_COUNTS,
    METRIC_VALUES,
    decision_dtype,
    proposal_dtype,
)
from quorumlab.sim_core.built_in.engine.metrics import derived_ratios, summarise
from quorumlab.sim_core.errors import Interrupted, ServiceUnavailable, UserError
from quorumlab.sim_core.ledger.tables import (
    BLOCKS,
    CHECKPOINTS,
    EXPERIMENT_RUNS,
    EXPERIMENTS,
    HEAD,
    RUNS,
    SERIES,
    SUMMARIES,
)
from quorumlab.sim_core.settings.metrics.meanings import RESOURCE_METRICS
from quorumlab.tasks.monitoring.exporters import METRICS
from tests.support.docs.pages import ROOT
from tests.support.surface import record

DOCS = ROOT / "docs"
RECORDS = (EXPERIMENTS, RUNS, EXPERIMENT_RUNS, SUMMARIES, CHECKPOINTS, BLOCKS, SERIES)


def load(name: str) -> ModuleType:
    """Return a script of docs/ as a module."""
    spec = importlib.util.spec_from_file_location(name, DOCS / f"{name}.py")
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def reference(page: str, heading: str = "", folder: str = "reference") -> str:
    """Return a page of the reference, or its part below a heading."""
    text = (DOCS / folder / f"{page}.md").read_text("utf-8")
    if not heading:
        return text
    return text.partition(f"\n{heading}\n")[2].partition(f"\n{heading.split()[0]} ")[0]


@pytest.mark.parametrize(
    "name", ["write_commands", "write_configuration", "write_errors", "site_hooks"]
)
def test_examples_of_the_scripts_hold(name: str) -> None:
    assert doctest.testmod(load(name)).failed == 0


def test_page_of_errors_is_up_to_date() -> None:
    assert load("write_errors").generated() == reference("errors"), "run docs/write_errors.py"


def test_page_of_the_configuration_is_up_to_date() -> None:
    writer, page = load("write_configuration"), reference("configuration")
    assert writer.page_with(writer.generated(), page) == page, "run docs/write_configuration.py"
    groups = {key.rpartition(".")[0] for key in known_keys()}
    keys = [key for key in known_keys() if key not in groups and not key.endswith(".kind")]
    listed = re.findall(r"(?m)^- `([\w.]+)[=`]", page)
    assert [key for key in keys if key not in listed] == []


def test_page_of_commands_is_up_to_date() -> None:
    writer = load("write_commands")
    page = reference("commands")
    assert writer.page_with(writer.generated(), page) == page, "run docs/write_commands.py"


def test_every_metric_is_described(make_model: Callable[..., NetworkModel]) -> None:
    model = make_model()
    of_runs = [*summarise(model.state, model.traffic.targets, 12)[0], *RESOURCE_METRICS, "cost"]
    page = reference("model", "### Run metrics", "built-in")
    assert [name for name in of_runs if f"\n| `{name}` |" not in page] == []
    of_steps = [
        *METRIC_COUNTS,
        *METRIC_VALUES,
        *derived_ratios({key: [0] for key in METRIC_COUNTS}),
    ]
    page = reference("model", "### Step metrics", "built-in")
    assert [name for name in of_steps if f"`{name}`" not in page] == []
    guide = (ROOT / "deployments" / "README.md").read_text("utf-8")
    assert [name for name in METRICS if f"`{name}`" not in guide] == []


def test_every_command_and_exit_code_is_described() -> None:
    page = reference("commands")
    for name in set(COMMANDS) - {"job"}:  # which is not for users
        assert f"\n## quorumlab {name}\n" in page
    for error in (UserError, ServiceUnavailable, Interrupted):
        assert f"\n| {error.exit_code} |" in page
    targets = re.findall(r"^([a-z-]+):.*## ", (ROOT / "Makefile").read_text("utf-8"), re.MULTILINE)
    assert [target for target in targets if f"`make {target}`" not in page] == []


def test_every_flag_is_described() -> None:
    described = set(re.findall(r"(?<![\w-])--?[a-z][\w-]*", reference("commands")))
    flags = {flag for each in record.commands().values() for flag in each if flag.startswith("-")}
    assert flags - described == set()


def last_cell(heading: str, name: str) -> str:
    """Return the last cell of a named row, in a table of the page about the ledger."""
    (cell,) = re.findall(rf"(?m)^\| `{name}` .*\| (.+) \|$", reference("ledger", heading))
    return cell


def fields_of(kind: str) -> list[tuple[str, str]]:
    """Return the name and type of each field that the page gives a kind of entries."""
    groups = [group.partition(" `") for group in last_cell("## Entries", kind).split("; ")]
    return [(name, type_) for type_, _, names in groups for name in re.findall(r"\w+", names)]


@pytest.mark.parametrize("table", RECORDS, ids=lambda table: table.name)
def test_every_column_of_the_ledger_is_described(table: Any) -> None:
    names = re.findall(r"\w+", last_cell("## Tables", table.name))
    assert names == [column.name for column in table.columns]
    assert f"version {HEAD} " in reference("ledger")


@pytest.mark.parametrize("kind", KINDS)
def test_types_of_ledger_entries_are_described(kind: str) -> None:
    lengths = {(): "", (2,): " × ⌈n_voters / 4⌉", (3,): " × n_features"}
    sized = {"proposal": proposal_dtype(3), "decision": decision_dtype(8)}
    dtype = sized.get(kind) or next(each.record for each in ENTRIES if each.name == kind)
    assert fields_of(kind) == [
        (name, dtype[name].base.str.lstrip("<|") + lengths[dtype[name].shape])
        for name in dtype.names or ()
    ]
