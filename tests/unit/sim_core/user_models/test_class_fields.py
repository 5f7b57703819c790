"""A checkpoint holds the state in the defaults of classes, or says that it cannot."""

import importlib
import sys
from textwrap import dedent, indent

import pytest

from quorumlab.sim_core.model_process.checkpoints import global_state
from quorumlab.sim_core.model_process.checkpoints.obstacles import Obstacle
from tests.support.own_models.pickles import dumps, loads

HEADER = """
import itertools, random, typing
from dataclasses import dataclass, field
from functools import partial
import attrs, numpy, pydantic

IDS = itertools.count()

class Tally:
    n = -1

    def __call__(self):
        self.n += 1
        return self.n

TALLY = Tally()

def counting():
    n = -1

    def following():
        nonlocal n
        n += 1
        return n

    return following
"""
FACTORIES = (
    "itertools.count().__next__",
    "IDS.__next__",
    "partial(next, itertools.count())",
    "lambda: next(IDS)",
    "lambda ids=itertools.count(): next(ids)",
    "counting()",
    "Tally()",
    "list(range(99, -1, -1)).pop",
)
FIELD = "@dataclass{}\nclass Order:\n    size: int = 1\n    id: int = field(default_factory={})\n"
OF_TALLY = "\n    id = property(lambda self: (self.tally(), TALLY.n)[1])"
CLASSES = [
    *(FIELD.format("", factory) for factory in FACTORIES),
    FIELD.format("(frozen=True, slots=True, kw_only=True)", FACTORIES[0]),
    FIELD.format("", FACTORIES[0]).replace("Order", "Base") + "@dataclass\nclass Order(Base): pass",
    "class Shop:\n" + indent(FIELD.format("", FACTORIES[1]), "    ") + "Order = Shop.Order",
    "@dataclass\nclass Order:\n    tally: Tally = TALLY" + OF_TALLY,
    "@attrs.define\nclass Order:\n    tally: Tally = TALLY" + OF_TALLY,
    "class Order(typing.NamedTuple):\n    tally: Tally = TALLY" + OF_TALLY,
    "class Order:\n    new = staticmethod(IDS.__next__)\n    id = property(lambda self: self.new())",
    "class Order:\n    id = property(lambda self, ids=itertools.count(): next(ids))",
]


@pytest.fixture
def imported(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)

    def imported(source):
        (tmp_path / "depot.py").write_text(HEADER + dedent(source))
        sys.modules.pop("depot", None)
        importlib.invalidate_caches()
        return importlib.import_module("depot")

    yield imported
    sys.modules.pop("depot", None)


@pytest.mark.parametrize("source", CLASSES)
def test_numbers_go_on_after_a_new_import(imported, source):
    depot = imported(source)
    numbers = []
    for _ in range(3):  # a restored model is saved again
        numbers += [depot.Order().id, depot.Order().id]
        found = global_state.variables(["depot"]).items()
        # Mesa's counters hold the models of other tests.
        saved = dumps({route: value for route, value in found if route[0] == "depot"}, ["depot"])
        depot = imported(source)
        global_state.set_variables(loads(saved))
    assert numbers == [0, 1, 2, 3, 4, 5]


@pytest.mark.parametrize(
    "source",
    [
        "@attrs.define\nclass Order:\n    id: int = attrs.Factory({})",
        "class Order(pydantic.BaseModel):\n    id: int = pydantic.Field(default_factory={})",
    ],
)
def test_factory_that_cannot_be_restored_is_an_obstacle_and_the_advice_works(imported, source):
    imported(source.format("IDS.__next__"))
    with pytest.raises(Obstacle) as raised:
        global_state.class_defaults(["depot"])
    assert raised.value.path == "depot.Order.id"
    for harmless in ("lambda: next(IDS)", "random.random", "numpy.random.rand", "partial(dict)"):
        imported(source.format(harmless))
        assert global_state.class_defaults(["depot"]) == {}
