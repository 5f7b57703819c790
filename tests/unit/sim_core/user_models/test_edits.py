"""An edited file has the wanted values, and all its other bytes."""

from __future__ import annotations

import configparser
import json
import tomllib
from typing import Any

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.user_models.edits.formats import parameter_file
from quorumlab.sim_core.user_models.edits.templates import Template

WHOLE = {"_replace_": True}


def executed(text: str) -> dict[str, Any]:
    names: dict[str, Any] = {}
    exec(text, {}, names)
    return names


SAMPLES = {
    "a.json": (json.loads, '{"a": 1, "w": {"b": [1,\n 2], "k": "é"},\n"c": "x"}'),
    "a.yaml": (yaml.safe_load, "a:  # one\nw:\n  b:\n  - 1\n  - 2\n  k: é\nc: |\n  x\n\n# end\n"),
    "a.toml": (tomllib.loads, "a = 1 # one\nc = 'x'\n[w]\nb = [1,\n 2]\nk = 'é'\n"),
    "a.py": (executed, "a = 1 # one\nw = dict(b=[1,\n 2], k='é'); c = ('x'\n 'y')\n"),
}
TEXTS = st.text(max_size=9) | st.sampled_from(
    ["no", "1e5", "a: b # c", "'\"\\\n", "*a", "\x1b\x7f"]
)
SCALARS = st.booleans() | st.integers() | st.floats(allow_nan=False, allow_infinity=False)
LISTS = st.lists(SCALARS | TEXTS | st.dictionaries(TEXTS, SCALARS, max_size=2), max_size=3)
VALUES = SCALARS | TEXTS | LISTS
SEEDED = settings(derandomize=True, max_examples=60, deadline=None)


@pytest.mark.parametrize("name", SAMPLES)
@SEEDED
@given(a=VALUES, b=VALUES, c=VALUES, end=st.sampled_from(["\n", "\r\n"]))
def test_the_standard_reader_gets_the_values(name, a, b, c, end):
    read, text = SAMPLES[name]
    file = parameter_file(name, text.replace("\n", end).encode())
    found = read(file.edited({"a": a, "w": {"b": b}, "c": c}).decode())
    wanted = {"a": a, "w": {"b": b, "k": "é"}, "c": c}
    assert json.dumps(found, sort_keys=True) == json.dumps(wanted, sort_keys=True)


@SEEDED
@given(SCALARS | st.text("aé=:[] 1", max_size=9).map(str.strip))
def test_configparser_gets_the_values(value):
    file = parameter_file("a.ini", b"[w]\na = 5 ; one\nb:\n  x\n  y\nc =\nk = 2\n")
    parser = configparser.ConfigParser(inline_comment_prefixes=";")
    parser.read_string(file.edited({"w": dict.fromkeys("abc", value)}).decode())
    text = str(value).lower()
    assert dict(parser["w"]) == {"a": text, "b": text, "c": text, "k": "2"}


@pytest.mark.parametrize(
    ("name", "before", "changes", "after"),
    [
        ("json", '{"a":1, "a" : 2.50 }', {"a": 3}, '{"a":1, "a" : 3 }'),
        ("json", '{"a": {"b": 1}}', {"a": {"c": 2, **WHOLE}}, '{"a": {"c": 2}}'),
        ("yaml", "a: 1  # c\r\n", {"a": 1e-5}, "a: 1.0e-05  # c\r\n"),
        ("yaml", "a: # c\n- 1\n\n# d\nb: 1", {"a": [2]}, "a: [2] # c\n\n# d\nb: 1"),
        ("yaml", "a: > # c\n  x\n\nb: 1", {"a": "no"}, 'a: "no" # c\n\nb: 1'),
        ("yaml", "a: &x 1\nb: *x\nc: *x", {"a": 2, "c": 3}, "a: &x 2\nb: *x\nc: 3"),
        ("yaml", "a: &x 1\nb:\n- *x\nc: 1", {"b": []}, "a: &x 1\nb: []\nc: 1"),
        (
            "yaml",
            "a: &x {k: 1}\nb:\n  <<: *x",
            {"b": {"k": 2}},
            'a: &x {k: 1}\nb:\n  "k": 2\n  <<: *x',
        ),
        ("yaml", "a: {1: x, 2: y}", {"a": {"1": 0, "_number_keys_": ["1"]}}, "a: {1: 0, 2: y}"),
        ("yaml", "a:\n  1: x\n", {"a": {"2": 0, **WHOLE}}, "a: {2: 0}\n"),
        ("yaml", "a: !W {b: 1}\nc: !env X", {"a": {"b": 2}}, "a: !W {b: 2}\nc: !env X"),
        ("yaml", "a: !!python/tuple [1]", {"a": [2]}, "a: !!python/tuple [2]"),
        ("yaml", "a: 2020-01-01", {"a": "2021-02-03"}, "a: 2021-02-03"),
        ("toml", "a.b  = 1_0  # c\r\n", {"a": {"b": 2}}, "a.b  = 2  # c\r\n"),
        ("toml", "a = 2020-01-01", {"a": "2021-02-03"}, "a = 2021-02-03"),
        ("toml", "a = {b = 1}\nc = 1", {"a": {"d": 2, **WHOLE}}, 'a = {"d" = 2}\nc = 1'),
        ("toml", "[a]\nb = 1\n", {"a": {"d": 2, **WHOLE}}, "[a]\nd = 2\n"),
        ("toml", "[[a]]\nb = 1\n", {"a": [{"b": 2}]}, "[[a]]\nb = 2\n"),
        ("ini", "[S]\r\nOn = Yes ; c\r\n", {"S": {"On": False}}, "[S]\r\nOn = No ; c\r\n"),
        ("cfg", "a = 'x' # c\nb = ; d", {"a": "y # z", "b": 1}, "a = 'y # z' # c\nb =1 ; d"),
        ("conf", "a = 1, 2\nb = [1]", {"a": [3, 4], "b": [5]}, "a = 3, 4\nb = [5]"),
        ("properties", "w.a 1\nw.b=x\\\n y\n", {"w": {"a": 2, "b": 3}}, "w.a 2\nw.b=3\n"),
        ("py", "a = 1, 2\nb = {1}", {"a": [3], "b": [5, 4]}, "a = (3,)\nb = {4, 5}"),
        ("py", "a = {1: 2 * 3, # c\n 2: 0}", {"a": {"2": 1}}, "a = {1: 2 * 3, # c\n 2: 1}"),
        ("py", "class g:\n  a = 1 / D", {"g": {"a": "f()"}}, "class g:\n  a = 'f()'"),
        ("py", "a = f()", {"a": {"b": float("inf"), **WHOLE}}, "a = {'b': 1e999}"),
        ("py", "a = 1\na = 1\na += 1", {"a": 2}, "a = 2\na = 2\na += 1"),
    ],
)
def test_only_the_values_change(name, before, changes, after):
    file = parameter_file(f"a.{name}", before.encode())
    assert file.edited(changes).decode() == after
    assert file.edited({}).decode() == before


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
@pytest.mark.parametrize("name", ["a.json", "a.yaml", "a.toml"])
def test_encodings_stay(name, encoding):
    text = SAMPLES[name][1].replace("a:  #", "a: 1 #")
    edited = parameter_file(name, text.encode(encoding)).edited({"a": 7})
    assert edited == text.replace("1", "7", 1).encode(encoding)


@pytest.mark.parametrize("start", [b"\xef\xbb\xbf", b"# coding: latin-1\n# \xe9\n"])
def test_python_keeps_its_encoding(start):
    assert parameter_file("a.py", start + b"a = 1").edited({"a": 2}) == start + b"a = 2"


@pytest.mark.parametrize(
    ("name", "text", "defaults", "others"),
    [
        ("yaml", "a: 1e-5\n1: .inf\nb: !env X", {"a": 1e-5}, {"1": None, "b": None}),
        ("yaml", "d: {apiKey: x, tokens: 3}", {"d": {"tokens": 3}}, {"d": {"apiKey": None}}),
        ("yaml", "a: [{password: x}]\nb: pg://me:x@host", {}, {"a": None, "b": None}),
        ("json", json.dumps({"a": [0] * 500, "b": {}}), {"b": {}}, {"a": None}),
        ("ini", "a=007\nb='1'\nc=OFF\nd=#fff", {"a": "007", "b": "1", "c": False, "d": "#fff"}, {}),
        ("ini", "password=1234\nl=1\nl.x=.5", {"l": 1, "l.x": 0.5}, {"password": None}),
        ("py", "a = (1,)\nb = f()\nc = 1\nc += 1", {"a": [1]}, {"b": None, "c": None}),
        ("py", "a = dict(b=1, c=1)\na['c'] = a['b']", {"a": {"b": 1}}, {"a": {"c": None}}),
    ],
)
def test_what_is_recorded(name, text, defaults, others):
    file = parameter_file(f"a.{name}", text.encode())
    assert (file.defaults, file.others) == (defaults, others)


@pytest.mark.parametrize(
    ("name", "text", "changes", "message"),
    [
        ("xml", "<a/>", {}, r"templates=\[a.xml\]"),
        ("json", '{"a": 1,\n// c\n}', {}, "line 2"),
        ("json", "[1]", {}, "names with values"),
        ("json", '{"w": {"beds": 1}}', {"w": {"bed": 1}}, "a.json, w: .*did you mean beds"),
        ("json", '{"a": 1}', {"a": float("nan")}, "a.json, a: "),
        ("yaml", "a: 1\n---\na: 2", {}, "line 2: expected a single document"),
        ("yaml", "a: !env X", {"a": 1}, "the tag !env"),
        ("yaml", "a: &x {k: 1}\nb: *x", {"b": {"k": 2}}, "at the anchor"),
        ("yaml", "a: [&x 1]\nb: *x", {"a": [2]}, "would not hold"),
        ("toml", "a = 1", {"a": None}, "no null"),
        ("toml", "a = ", {}, "invalid TOML"),
        ("ini", "a = 1", {"a": "x\nb = 2"}, "line break"),
        ("ini", "a = 1", {"a": "x # y"}, "misread"),
        ("ini", "a = 1", {"a": "%(b)s"}, "instruction"),
        ("ini", "a = 1\na = 2", {"a": 3}, "lines 1, 2"),
        ("ini", "[s]\na = 1", {"s": 3}, "section"),
        ("py", "a = 1\na = 2", {"a": 3}, "lines 1, 2"),
        ("py", "a = {'b': f()}", {"a": {"b": 1}}, "computed"),
        ("py", "a = {'b': 1}\na['b'] = 2", {"a": {"b": 3, **WHOLE}}, "lines 1, 2"),
        ("py", "class g: a = 1", {"g": 3}, "class"),
        ("py", "a = (", {}, "line 1"),
    ],
)
def test_refusals(name, text, changes, message):
    with pytest.raises(ConfigurationError, match=message):
        parameter_file(f"a.{name}", text.encode()).edited(changes)


def test_a_template_is_filled():
    template = Template(
        "m.c", b"\xef\xbb\xbf{{1, 2}, {0}} {{0}} {{ w.a }} {{r:.2f}} {{{b}}}\r\n{{r}}"
    )
    assert template.fields == ("w.a", "r", "b")
    filled = template.filled({"w": {"a": "{{r}}"}, "r": 1e4, "b": [True, 2]})
    assert filled == b"\xef\xbb\xbf{{1, 2}, {0}} {{0}} {{r}} 10000.00 {true, 2}\r\n10000.0"


@pytest.mark.parametrize(
    ("content", "values", "message"),
    [
        (b"{{0}}", {}, "no field"),
        (b"\n{{a.b}}", {"a": 1}, r"line 2: .* Set parameters\.a\.b"),
        (b"{{a:d}}", {"a": 0.5}, "cannot take 0.5"),
        (b"\xe9{{a}}", {"a": 1}, "m.c: line 1 is not UTF-8"),
        (b"{{a}}", {"a": "\udce9"}, "cannot take"),
    ],
)
def test_refusals_of_templates(content, values, message):
    with pytest.raises(ConfigurationError, match=message):
        Template("m.c", content).filled(values)


@pytest.mark.parametrize(
    ("text", "value", "message"),
    [
        ("[w]\nx = 1\n", "50%", "Write %%"),
        ("[w]\nx=1 ; 2 ; 3\n", 7, "a comment or more values"),
        ("w.x = 1\n  y = 2\n", 7, "could be another key"),
    ],
)
def test_edit_that_ini_readers_disagree_on_is_refused(text, value, message):
    with pytest.raises(ConfigurationError, match=message):
        parameter_file("a.conf", text.encode()).edited({"w": {"x": value}})


@pytest.mark.parametrize(
    ("text", "value", "options"),
    [("[w]\nx = 1\n", "50%%", {}), ("[w]\nx = 5%\n", "50%", {"interpolation": None})],
)
def test_percent_sign_reaches_configparser(text, value, options):
    parser = configparser.ConfigParser(**options)
    parser.read_string(parameter_file("a.ini", text.encode()).edited({"w": {"x": value}}).decode())
    assert parser["w"]["x"] == "50%"


def test_values_that_versions_of_yaml_disagree_on_have_no_default_but_can_be_set():
    file = parameter_file("a.yaml", b"land: NO\nat: 12:30\ncode: 010\nn: 07\nok: no\nq: '010'\n")
    assert file.defaults == {"n": 7, "ok": False, "q": "010"}
    assert yaml.safe_load(file.edited({"land": "SE"}))["land"] == "SE"
