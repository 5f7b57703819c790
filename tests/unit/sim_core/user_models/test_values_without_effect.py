"""A value that would have no effect in its file is refused, and one that follows another has no default."""

import pytest

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.user_models.edits.formats import parameter_file

DATA_CLASS = "@dataclass\nclass Ward:\n    beds: int = 2\n    rate: float = 1.0\nw = Ward(4)"


@pytest.mark.parametrize(
    ("code", "refused", "allowed"),
    [
        (DATA_CLASS, {"Ward": {"beds": 7}}, {"Ward": {"rate": 7}}),
        ("C = {'beds': 2, 'rate': 1}\nC.update(beds=4)", {"C": {"beds": 7}}, {"C": {"rate": 7}}),
        ("BEDS = 1\nfrom ward import *\nRATE = 2", {"BEDS": 7}, {"RATE": 7}),
        ("SIZES = [1, 2]", {"SIZES": {"0": 7}}, {"SIZES": [7, 2]}),
    ],
)
def test_value_that_the_code_replaces_is_refused(code, refused, allowed):
    file = parameter_file("sim.py", code.encode())
    with pytest.raises(ConfigurationError, match="templates="):
        file.edited(refused)
    assert file.edited(allowed).count(b"7") == 1


def test_yaml_value_that_follows_an_anchor_has_no_default():
    text = "base: &b {beds: &n 2, rate: 1}\nward: {<<: *b, rate: 3}\ncots: *n\n"
    file = parameter_file("c.yaml", text.encode())
    assert file.defaults == {"base": {"beds": 2, "rate": 1}, "ward": {"rate": 3}}
    assert file.others == {"ward": {"beds": None}, "cots": None}
