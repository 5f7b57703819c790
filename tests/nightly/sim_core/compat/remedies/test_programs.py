"""Programs for 0.2.0 and 0.1.0 that need a change to do what they did."""

import re
import runpy
import sqlite3
from contextlib import closing

import numpy as np
import pytest

from quorumlab.sim_core import model_registry
from tests.nightly.sim_core.compat.remedies.commands import FRESH, ONCE, today, values, words_of
from tests.support.commands.projects import write
from tests.support.docs.pages import ROOT

KEPT = {
    "running that is 1": (
        """
        class Model:
            def __init__(self):
                self.running, self.y = 1, 0

            def step(self):
                self.y += 1
                self.running = int(self.y < 3)

            def metrics(self):
                return {"y": self.y}
        """,
        "'stop_when=not running'",
        3,
    ),
    "seed that is a float": (
        "def Model(seed=1.0): return {'y': seed}",
        "seed_parameter=seed",
        996108454,
    ),
    "seed that is a text": (
        "def Model(seed='1'): return {'y': int(seed)}",
        "seed_parameter=seed",
        996108454,
    ),
}


@pytest.mark.parametrize(("model", "remedy", "right"), KEPT.values(), ids=KEPT)
def test_setting_restores_the_earlier_behaviour(v020, model, remedy, right):
    write({"m.py": model})
    command = f"run --model m.py:Model {ONCE}"
    v020(command)
    assert values("y") == [right]
    today(f"{command} experiment.name=unchanged")
    assert values("y", "unchanged") != [right]
    today(f"{command} {remedy} experiment.name=new")
    assert values("y", "new") == [right]


def test_all_runs_add_to_a_database_in_an_ignored_folder(v020):
    def fill(file, release, *more):
        model = f"""
            import sqlite3

            def f(x=1):
                with sqlite3.connect("{file}") as database:
                    database.execute("INSERT INTO results VALUES (?)", [x])
                return {{"y": x}}
        """
        write({"m.py": model, file: ""})
        with closing(sqlite3.connect(file)) as database:
            database.execute("CREATE TABLE results (x)")
        settings = " ".join([ONCE, "check_seed=false", *more])
        release(f"run -m --model m.py:f parameters.x=1,2,3 {settings}")
        with closing(sqlite3.connect(file)) as database:
            return sorted(x for (x,) in database.execute("SELECT x FROM results"))

    assert fill(".store/all.db", v020) == [1, 2, 3]
    assert fill(".store/all.db", today, "experiment.name=unchanged") != [1, 2, 3]
    assert fill("shared/all.db", today, "ignore=[shared/]", "experiment.name=new") == [1, 2, 3]


def test_fresh_runs_have_the_metrics_that_were_not_read(v020):
    write({"m.sh": "echo wait 2.5; echo served $1"})
    command = f"run --model 'sh m.sh {{x}}' parameters.x=7 {ONCE}"
    v020(command)
    assert "(1 reused)" in today(command)
    with pytest.raises(KeyError):
        values("wait")
    today(f"{command} {FRESH}")
    assert (values("wait"), values("served")) == ([2.5], [7])


@pytest.mark.parametrize("key", ["uncertainty", "calibrate"])
def test_own_key_works_again_under_another_name(v020, key):
    def save(name):
        model = f"program: m.py:f\nparameters: {{x: '${{{name}.level}}'}}"
        write({"conf/model/mine.yaml": model, f"conf/{name}/high.yaml": "level: 7"})
        return f"run model=mine +{name}=high {ONCE}"

    write({"m.py": "def f(x=1): return {'y': x}"})
    v020(save(key))
    assert values("y") == [7]
    today(f"{save(key)} experiment.name=unchanged", code=2)
    today(f"{save('doubt')} experiment.name=new")
    assert values("y", "new") == [7]


WIDE_METHODS = """
    def describe(self, settings):
        yield "note", "WARNING: it is slippery"

    def describe_metrics(self, config):
        return {"position": Metric(Direction.LOWER, is_main=True)}
"""
SMALL_METHODS = """
    def notes_on(self, settings):
        yield quorumlab.Note("note", "it is slippery", is_warning=True)

    def declared_metrics(self, config):
        return {"position": Metric(Direction.LOWER, is_main=True)}
"""


def test_plug_in_keeps_its_runs_and_methods_with_the_smaller_base_class(v020, monkeypatch):
    source = (ROOT / "tests/support/surface/9c10224/random_walk.py").read_text()
    wide = source.replace("    def version(", f"{WIDE_METHODS}\n    def version(")
    small = wide.replace(WIDE_METHODS, SMALL_METHODS).replace(
        "class RandomWalk(Model):",
        "import quorumlab.capabilities\n"
        "class RandomWalk(quorumlab.Model, quorumlab.capabilities.Preparation):",
    )
    write(
        {
            "../site/walk.py": wide,
            "../site/walk-1.dist-info/METADATA": "Name: walk\nVersion: 1",
            "../site/walk-1.dist-info/entry_points.txt": "[quorumlab.models]\nrandom_walk = walk:MODEL",
            "../small.py": small,
        }
    )
    command = "run -m model=random_walk walk.drift=0,5 simulation.steps=10"
    command += " experiment.replicates=8"
    main = f"import sys; sys.path.append('../site'); from {v020.module} import main; main()"
    before = v020.python(main, *words_of(command))
    monkeypatch.setitem(
        model_registry.loaded, "random_walk", runpy.run_path("../small.py")["MODEL"]
    )
    after = today(f"{command} experiment.name=new")
    assert "(16 reused)" in after
    for said in (before, after):
        assert "it is slippery" in said
        assert re.search("drift.5 is worse", said)


def test_own_model_of_0_1_is_simulated_again(v010):
    write({"m.py": "seen = []\ndef f(seed=0):\n    seen.append(seed)\n    return {'y': len(seen)}"})
    command = "run --model m.py:f experiment.replicates=3"
    v010(command)
    assert values("y") != [1, 1, 1]
    assert "(0 reused)" in today(command)
    assert values("y") == [1, 1, 1]


def test_traffic_of_the_first_release_is_replayed_as_before_without_the_transform(first_release):
    rng = np.random.default_rng(1)
    is_attack = rng.random(2000) < 0.1
    features = rng.lognormal(is_attack[:, None] * 1.5, 1, (2000, 3))
    rows = np.column_stack([features, is_attack])
    np.savetxt("flows.csv", rows, "%g", ",", header="a,b,c,y", comments="")
    command = f"run traffic=table traffic.path=flows.csv simulation.nodes=6 {ONCE}"
    command += " simulation.steps=20"
    first_release(command)
    stored = values("auroc")
    today(f"{command} experiment.name=unchanged")
    assert values("auroc", "unchanged") != pytest.approx(stored)
    columns = "traffic.columns.label=y traffic.columns.benign=[0]"
    today(f"{command} traffic.transform=none {columns} experiment.name=new")
    assert values("auroc", "new") == pytest.approx(stored)
