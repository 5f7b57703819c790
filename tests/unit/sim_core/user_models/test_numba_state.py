"""We copy the C structure in which Numba keeps the state of a generator."""

import ctypes

import numba
import pytest
from numba.cpython.randomimpl import rnd_state_t

from quorumlab.sim_core.model_process.generators import state_of
from quorumlab.sim_core.model_process.protocol import Unusable


def test_structure_is_the_one_whose_size_we_know():
    assert str(rnd_state_t) == "{i32, [624 x i32], i32, double, i32}"


def test_another_structure_is_refused(monkeypatch):
    assert state_of("numba") == state_of("numba")
    monkeypatch.setattr(numba._helperlib, "rnd_get_state", lambda _: (1, [2, 3]))
    with pytest.raises(Unusable, match="cannot read the random generators of Numba"):
        state_of("numba")


@pytest.mark.parametrize("offset", [2_500, 2_512, 2_516], ids=["normal", "flag", "new field"])
def test_structure_with_another_end_is_refused(offset, monkeypatch):
    def seed(address, value):
        original(address, value)
        ctypes.memset(address + offset, 7, 4)

    original = numba._helperlib.rnd_seed
    monkeypatch.setattr(numba._helperlib, "rnd_seed", seed)
    with pytest.raises(Unusable, match="cannot read the random generators of Numba"):
        state_of("numba")
