"""A parameter file or a value that cannot be edited faithfully is refused, with the reason."""

import pytest

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.user_models.edits.defaults import split
from quorumlab.sim_core.user_models.edits.formats import parameter_file
from quorumlab.sim_core.user_models.edits.templates import Template
from tests.support.faults.refusals import refused

WHOLE = {"_replace_": True}
UNREADABLE = {
    "a.ini": (b"; only a comment\n", "found no line like `key = value`"),
    "a.py": (b"name = 'Zo\xeb'\n", "a.py has an unknown encoding. Save it as UTF-8"),
    "a.json": (b'{"a":' * 5_000 + b"1" + b"}" * 5_000, "its values are nested too deeply"),
    "a.toml": (b"[[a]]\nx = 1\n[b]\ny = 1\n[[a]]\nx = 2\n", "must be next to each other"),
}


@pytest.mark.parametrize("name", UNREADABLE)
def test_file_that_cannot_be_edited_is_refused(name):
    content, words = UNREADABLE[name]
    with refused(ConfigurationError, words):
        parameter_file(name, content)


@pytest.mark.parametrize(
    ("name", "content", "changes", "words"),
    [
        ("a.json", b'{"a": 1}', {"a": 2, **WHOLE}, "a.json cannot be replaced whole"),
        ("a.ini", b"a = 1\n", {"a": None}, "give a number, a boolean, a string or a list"),
        ("a.ini", b"a = 1\n", {"a": [[1], [2]]}, "give a number, a boolean, a string or a list"),
        ("a.ini", b"a = Zoe\n", {"a": "Zo\udceb"}, r"cannot represent '\udceb'. Use another"),
        ("a.py", b"a = 1\n", {"a": float("nan")}, "Python has no literal for this value"),
        ("a.yaml", b"a: !Ward {b: 1}\n", {"a": {"c": 2, **WHOLE}}, "!Ward"),
    ],
)
def test_value_that_the_file_cannot_hold_is_refused(name, content, changes, words):
    file = parameter_file(name, content)
    with refused(ConfigurationError, words):
        file.edited(changes)


@pytest.mark.parametrize("value", [{"low": 1}, [1, None]])
def test_field_of_a_template_takes_only_plain_values(value):
    template = Template("in.txt", b"first\nrate {{rate}}\n")
    with pytest.raises(ConfigurationError, match=r"in.txt, line 2: .* expected a number, a bool"):
        template.filled({"rate": value})


def test_large_table_of_a_file_is_recorded_by_its_names_alone():
    towns = {f"town{number}": {"size": number} for number in range(101)}
    defaults, others = split({"rate": 0.5, "towns": towns}, hidden=())
    assert defaults == {"rate": 0.5}
    assert others == {"towns": {town: {"size": None} for town in towns}}
