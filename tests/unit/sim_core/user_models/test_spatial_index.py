"""A restored index of Rtree answers like one that was never saved, also after further changes."""

import random
import sys
from types import SimpleNamespace

import numpy as np
import pytest
from rtree.index import Index, Property, RtreeContainer

from quorumlab.sim_core.model_process.checkpoints import spatial_index
from quorumlab.sim_core.model_process.checkpoints.obstacles import Obstacle
from quorumlab.sim_core.model_process.protocol import Unusable
from tests.support.own_models.pickles import dumps, loads

POINTS = np.random.default_rng(0).random((300, 2))
EVERYWHERE = (-1, 2, -1, 2), (-1, -1, 2, 2)
"""By whether the index is interleaved."""


@pytest.fixture(autouse=True)
def watched():
    spatial_index.watch_indexes()


def copied(value):
    return loads(dumps(value, [__name__]))


class Texts(Index):
    def dumps(self, obj):
        return obj.encode()

    def loads(self, string):
        return string.decode()


INDEXES = {
    "empty": Index,
    "stream": lambda: Index((n, (x, y, x, y), f"old {n}") for n, (x, y) in enumerate(POINTS)),
    "arrays": lambda: Index((np.arange(300), POINTS, POINTS)),
    "options": lambda: Index(interleaved=False, properties=Property(leaf_capacity=8)),
    "subclass": Texts,
    "container": RtreeContainer,
}


@pytest.mark.parametrize("kind", INDEXES)
def test_queries_keep_their_order(kind):
    def answers(interrupt):
        index, entries, rng = INDEXES[kind](), [], random.Random(1)
        is_container = kind == "container"
        options = {} if is_container else {"objects": "raw"}
        for _ in range(3):
            index, entries = interrupt((index, entries))
            for n in range(150):
                key = SimpleNamespace(n=n) if is_container else n
                entries.append((key, (rng.random(), rng.random())))
                index.add(*entries[-1], *([] if is_container else [f"new {n}"]))
            for _ in range(40):
                index.delete(*entries.pop(rng.randrange(len(entries))))
            yield list(index.intersection(EVERYWHERE[index.interleaved], **options))
            yield list(index.nearest((0.5, 0.5), 9))

    assert list(answers(copied)) == list(answers(lambda state: state))


def test_layer_of_an_older_mesa_geo_finds_its_agents_by_their_new_addresses(monkeypatch):
    kind = type("_AgentLayer", (), {"__module__": "mesa_geo.geospace"})
    for name in ("mesa_geo", "mesa_geo.geospace"):
        monkeypatch.setitem(sys.modules, name, SimpleNamespace(_AgentLayer=kind))
    layer, agent = kind(), SimpleNamespace()
    index = Index([(id(agent), (0, 0, 1, 1), None)])
    vars(layer).update(_idx=index, _id_to_agent={id(agent): agent})
    layer, agent = copied((layer, agent))
    assert list(vars(layer)["_idx"].intersection((0, 0))) == [id(agent)]
    assert vars(layer)["_id_to_agent"][id(agent)] is agent


@pytest.mark.parametrize(
    ("name", "agents"), [("Layer", "_id_to_agent"), ("_AgentLayer", "_agents")]
)
def test_layer_whose_private_names_have_changed_is_refused(monkeypatch, name, agents):
    kind = type(name, (), {"__module__": "mesa_geo.geospace"})
    for module in ("mesa_geo", "mesa_geo.geospace"):
        monkeypatch.setitem(sys.modules, module, SimpleNamespace(**{name: kind}))
    layer, agent = kind(), SimpleNamespace()
    index = Index([(id(agent), (0, 0, 1, 1), None)])
    vars(layer).update({"_idx": index, agents: {id(agent): agent}})
    with pytest.raises(Obstacle, match=r"id\(\)"):
        copied((layer, agent))


def test_index_that_cannot_be_built_again_is_refused(tmp_path, monkeypatch):
    with pytest.raises(Obstacle, match="on disk"):
        copied(Index(str(tmp_path / "tree")))
    index, agent = Index(), SimpleNamespace()
    index.insert(id(agent), (0, 0))
    with pytest.raises(Obstacle, match=r"id\(\)"):
        copied((index, agent))
    monkeypatch.setattr(spatial_index, "MAX_HISTORY_BYTES", 50)
    index.insert(1, (0, 0))
    with pytest.raises(Obstacle, match="all changes"):
        copied(index)
    assert len(index) == 2


def test_change_that_was_not_noted_is_found(monkeypatch):
    index = Index()
    monkeypatch.setattr(spatial_index.History, "note", lambda *_: None)
    index.insert(1, (0, 0))
    with pytest.raises(Unusable, match="other entries"):
        copied(index)
