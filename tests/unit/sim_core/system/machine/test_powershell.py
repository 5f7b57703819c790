"""Advice must work in PowerShell 5.1, which drops the double quotes inside a word."""

import pytest
from hydra.core.override_parser.overrides_parser import OverridesParser

from quorumlab.flows.config.parse.corrections import corrected
from quorumlab.sim_core.system.machine.shell import for_powershell


def received(typed):
    """Return the argument that a program gets."""
    assert typed[0] == typed[-1]
    if typed[0] == '"':
        assert not set(typed[1:-1]) & set('$`"')
        return typed[1:-1]
    return typed[1:-1].replace("''", "'").replace('"', "")


def value_of(override):
    value = OverridesParser.create().parse_override(override).value()
    return getattr(value, "text", value)


@pytest.mark.parametrize(
    "value", ["Zürich", "Mon (early)", "Ann's café", "$5 (é)", "C:\\é\\", "é\\'s", "a='é'"]
)
def test_corrected_string_arrives(value):
    advice = for_powershell(corrected(f"parameters.rule={value}", is_sweep=False))
    assert value_of(received(advice)) == value


def test_strings_in_lists_and_dictionaries_arrive():
    typed = for_powershell("""+a.b={towns: ["Zürich", "a,b"], rule:'x'}""")
    assert value_of(received(typed)) == {"towns": ["Zürich", "a,b"], "rule": "x"}
