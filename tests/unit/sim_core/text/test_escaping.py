"""Each destination's own reader gets back the names that were written, all different."""

import csv
import io
import posixpath
import random
import re

import pytest
import yaml
from markdown_it import MarkdownIt
from rich.console import Console

from quorumlab.sim_core.text import escaping
from tests.support.own_models.arbitrary_model import arbitrary_names

NAMES = [*arbitrary_names(random.Random(0), 600), "x" * 300, "x" * 301, "y", "Y", "y_ci_low", "1e3"]
PRINTABLE = [name for name in NAMES if name.isprintable()]


def test_file_names_stay_in_their_folder_and_apart_whatever_their_case():
    files = {escaping.for_file(name, NAMES).casefold() for name in NAMES}
    assert len(files) == len(NAMES)
    assert all(re.fullmatch(r"\w[^/\\:]*", file) and len(file.encode()) < 250 for file in files)


def test_mlflow_keys_are_normal_paths_and_apart_from_bounds():
    keys = escaping.mlflow_keys(NAMES, ["_ci_low"]).values()
    every = {key + ending for key in keys for ending in ("", "_ci_low")}
    assert len(every) == 2 * len(NAMES)
    for key in every:
        assert re.fullmatch(r"(?!\.\.|/|\.$)[/\w.\- :]{1,250}", key)
        assert posixpath.normpath(key) == key


def test_csv_has_no_formula():
    text = escaping.csv_text([{"name": name, "value": -1.5} for name in NAMES])
    rows = list(csv.DictReader(io.StringIO(text.encode().decode("utf-8-sig"), newline="")))
    assert len({row["name"] for row in rows}) == len(NAMES)
    for row, name in zip(rows, NAMES, strict=True):
        assert row in [{"name": cell, "value": "-1.5"} for cell in (name, f"'{name}")]
        assert not row["name"].startswith(tuple("=+-@\t\r"))


@pytest.mark.parametrize("form", ["{} is", "with {} and"])
def test_markdown_shows_the_text(form):
    parser = MarkdownIt().enable(["strikethrough", "table"])
    for text in (form.format(name).strip() for name in PRINTABLE):
        _, inline, _ = parser.parse(escaping.for_markdown(text))
        assert [(token.type, token.content) for token in inline.children] == [("text", text)]


def test_the_terminal_shows_the_text():
    console = Console(file=io.StringIO(), width=1_000)
    for name in PRINTABLE:
        console.print(escaping.for_terminal(name))
    assert console.file.getvalue().splitlines() == PRINTABLE


def test_yaml_reads_back():
    values = {name: name for name in NAMES}
    text = escaping.yaml_text(values)
    assert yaml.safe_load(text) == values
    assert "'1e3': '1e3'" in text


def test_names_that_windows_refuses(monkeypatch):
    names = "aux", "Con.2", "auxin"
    monkeypatch.setattr(escaping, "IS_WINDOWS", False)
    assert [escaping.for_file(name) for name in names] == list(names)
    assert escaping.for_mlflow("a:b") == "a:b"
    monkeypatch.setattr(escaping, "IS_WINDOWS", True)
    assert [escaping.for_file(name).partition("-")[0] for name in names] == [
        "aux",
        "Con_2",
        "auxin",
    ]
    assert (escaping.for_file("aux") != "aux", escaping.for_mlflow("a:b")) == (True, "a_b")
