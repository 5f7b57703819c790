"""Arrays share memory after a checkpoint as they did before it, or there is no checkpoint."""

import array

import numpy as np
import pytest

from quorumlab.sim_core.model_process.checkpoints.obstacles import Obstacle
from tests.support.model_oracle.views import VIEWS, source_of
from tests.support.own_models.pickles import dumps, loads


class Field(np.ndarray):
    """A type that no list knows."""


def stepped(name, size, steps):
    names = {}
    exec(source_of(name, size), names)
    model = names["Model"]()
    for _ in range(steps):
        model.step()
    return model


@pytest.mark.parametrize("size", [4, 700])  # large arrays are written after the pickle
@pytest.mark.parametrize("name", VIEWS)
def test_view_follows_its_array_or_is_an_obstacle(name, size):
    model = stepped(name, size, 1)
    if not VIEWS[name].can_be_saved:
        with pytest.raises(Obstacle, match="this kind of view"):
            dumps(vars(model), [__name__])
        return
    vars(model).update(loads(dumps(vars(model), [__name__])))
    for _ in range(9):
        model.step()
    assert model.metrics() == stepped(name, size, 10).metrics()


def linked_pairs():
    plain = np.arange(6.0)
    numbers = array.array("d", [1, 2])
    masked = np.ma.masked_array(plain.copy(), mask=plain > 2)
    permuted = np.ones((2, 3, 4)).transpose(1, 0, 2) * 2
    return {
        "subclass": (plain, plain.view(Field)[::-1]),
        "array of the standard library": (numbers, np.frombuffer(numbers)),
        "one mask for two": (masked, np.ma.masked_array(plain, mask=masked.mask)),
        "base that is not contiguous": (permuted, permuted[0]),
    }


@pytest.mark.parametrize("name", linked_pairs())
def test_link_of_any_other_kind_is_an_obstacle(name):
    with pytest.raises(Obstacle, match="this kind of view"):
        dumps(linked_pairs()[name], [__name__])


def test_views_without_a_common_byte_or_without_a_writer_are_saved():
    people = np.rec.fromarrays([[1.0, 2.0], [30, 40]], names="cash,age")
    masked = np.ma.masked_array([1.0, 2.0], mask=[False, True], fill_value=0)
    constant = bytes(16)
    held = [people.cash, people.age, masked, masked + 1, np.frombuffer(constant), constant]
    held += [np.frombuffer(constant), np.frombuffer(bytearray(8))]
    assert repr(loads(dumps(held, [__name__]))) == repr(held)
