"""A constant is settable only where setting it has the effect of editing it by hand."""

from __future__ import annotations

import json
from typing import Any

import pytest

from quorumlab.sim_core.model_process.calling.constants import find_constants
from quorumlab.sim_core.model_process.protocol import Unusable


def constants(source: str) -> dict[str, Any]:
    found = json.loads(json.dumps(find_constants(source, "sim.py")))
    return {".".join(each["path"]): each for each in found}


@pytest.mark.parametrize(
    ("source", "literals"),
    [
        ("a: int = 7 * 24\nb, c = None, -1 / 2\nd: int", {"a": "168", "b": "None", "c": "-0.5"}),
        ("a = 1 / D\nb = 1 / 0\nc = 9**9**9\nd = 1e999\ne = {**f}", dict.fromkeys("abcde")),
        ("a = dict(b=1, c=[2 * 2])", {"a": "{'b': 1, 'c': [4]}"}),
        ("a = []\nb = {}\nc = set()\n__all__ = ['a']\nd, e = f()", {}),
        ("if __name__ == '__main__':\n a = 1\nif b:\n c = 1", {"a": "1"}),
        ("def main():\n a = 1\ndef other():\n b = 1", {"a": "1"}),
        ("class g:\n a = 1\nclass E(enum.IntEnum):\n b = 1", {"g.a": "1"}),
    ],
)
def test_what_is_listed(source, literals):
    assert {name: each["literal"] for name, each in constants(source).items()} == literals


@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_spans_count_characters(end):
    source = "\ufeff# é\u2028\n\x0c\nü = '😀'; a = (1)\nb = (1), 2\nc = [1,\n 2]\n".replace(
        "\n", end
    )
    texts = [source[slice(*each["spans"][0])] for each in constants(source).values()]
    assert texts == ["'😀'", "1", "(1), 2", f"[1,{end} 2]"]


@pytest.mark.parametrize(
    "other",
    [
        "a = 2",
        "a = 1.0",
        "a = []",
        "for a in b: pass",
        "if b: a = 1",
        "def f(): global a; a = 2",
        "import a",
        "def a(): pass",
        "def main(): a = 2",
        "with b as a: pass",
        "[(a := c) for c in b]",
    ],
)
def test_a_second_binding_is_a_conflict(other):
    assert "lines 1, 2" in constants(f"a = 1\n{other}")["a"]["conflict"]


@pytest.mark.parametrize(
    "source",
    [
        "class g: a = 1\ndef f(): g.a = 3",
        "class g: a = 1\nclass g: b = 1",
        "class g: a = 1\nsetattr(g, 'a', 3)",
        "class g: a = 1\np = g(a=3)",
        "class g: a = 1\np = g(); p.a = 3",
        "class g:\n a = 1\n def __init__(self): self.a = 3",
    ],
)
def test_conflicts_of_classes(source):
    assert constants(source)["g.a"]["conflict"]


@pytest.mark.parametrize(
    "other", ["def f(a): a = 2", "[a for a in b]", "class g: a = 2", "f(a=2)", "b.a = 2", "del a"]
)
def test_other_scopes_do_not_matter(other):
    found = constants(f"a = 1\n{other}")["a"]
    assert (found["conflict"], found["is_updated"]) == (None, False)


@pytest.mark.parametrize(
    "other",
    ["a -= 1", "a = a - n", "a, b = f(a, b)", "def f(): global a; a += 1", "def f(): a[i] = 2"],
)
def test_initial_values(other):
    found = constants(f"a = 990\n{other}")["a"]
    assert (found["conflict"], found["is_updated"], len(found["spans"])) == (None, True, 1)


def test_a_repeated_literal_is_one_constant():
    found = constants("a = 1\na = 1")["a"]
    assert (found["conflict"], found["spans"]) == (None, [[4, 5], [10, 11]])


def test_a_shared_value_is_a_conflict():
    assert "of its own" in constants("a = b = 1")["a"]["conflict"]


def test_syntax_errors_name_the_line():
    with pytest.raises(Unusable, match=r"sim\.py, line 2"):
        constants("a = 1\nprint 'a'")
