"""Numbers in a sweep are read without Hydra's slow parser."""

import pytest
from hydra.core.override_parser.overrides_parser import OverridesParser

from quorumlab.flows.config.compose.merge import _plain_value_of

TEXTS = "0 -0 7 -12 007 1.50 -0.0 0.1 01.5 1. .5 1e3 1_000 1.2.3 inf 1-2 12345678901234567890"


@pytest.mark.parametrize("text", TEXTS.split())
def test_value_is_that_of_hydra(text):
    override = f"++parameters.x={text}"
    expected = OverridesParser.create().parse_override(override).value()
    assert repr(_plain_value_of(override)) == repr(expected)
