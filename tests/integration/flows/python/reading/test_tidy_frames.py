"""`to_frame()`, `steps` and `table` have the factors by their plain names, and the part."""

import pandas as pd
import pytest

from quorumlab import run
from tests.support.commands.projects import write

FILES = {
    "m.py": """
        import mesa

        class Fish(mesa.Agent):
            size = 7

        class Pond(mesa.Model):
            def __init__(self, rain=1.0, leak=0.0, cfg={"depth": 5}, kind="clay", seed=None):
                super().__init__(seed=seed)
                self.gain = rain - leak
                self.level = 0.0
                Fish.create_agents(self, 3)
                self.datacollector = mesa.DataCollector({"level": "level"}, {"size": "size"})

            def step(self):
                self.level += self.gain if self.steps <= 3 else -self.gain
                self.datacollector.collect(self)
    """,
    "measures.py": """
        def litres(model):
            return 1000 * model.level

        def size(model):
            return 100

        def mood(model):
            return "wet" if model.level > 3 else "dry"
    """,
    "conf/study/pond.yaml": """
        # @package _global_
        experiment: {replicates: 2}
        simulation: {steps: 4}
        collect: {reporters: measures.py, every: 1}
        uncertainty: {factors: {parameters.leak: {low: 0.0, high: 0.1}}}
        points:
          plain: ["parameters.rain=1,2"]
          deep: ["parameters.rain=1,2", parameters.cfg.depth=9, parameters.kind=sand]
        outcomes: {peak: max(litres)}
    """,
}
QUICK = (
    *("executor=inline", "tracking=off", "validation=off", "check_seed=false"),
    *("output.plots=false", "output.tables=false"),
)


def test_frames_have_factors_parts_and_results(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(FILES)
    done = run(*QUICK, "+study=pond", model="m.py:Pond", quiet=True)
    rows = done.to_frame()
    for frame in (rows, done.steps, done.table("model"), done.table("agents", columns=["rain"])):
        assert set(zip(frame["part"], frame["cfg.depth"], frame["kind"], strict=True)) == {
            ("plain", 5, "clay"),
            ("deep", 9, "sand"),
        }
        assert set(frame["rain"]) == {1, 2}
        assert frame["leak"].nunique() == 2
    for frame in (done.steps, done.table("model")):
        assert set((frame["level"] / (frame["rain"] - frame["leak"])).round(9)) == {1, 2, 3}

    gain = rows["rain"] - rows["leak"]
    assert rows["Step"].tolist() == [4] * 8, "one row for each run, whatever collect.every"
    assert rows["level"].tolist() == pytest.approx((2 * gain).tolist())
    assert rows["peak"].tolist() == pytest.approx((3000 * gain).tolist())
    assert rows["litres"].tolist() == pytest.approx((2000 * gain).tolist())
    assert set(zip(rows["rain"], rows["mood"], strict=True)) == {(1, "dry"), (2, "wet")}
    assert (set(rows["size"]), set(done.agents["size"])) == ({100}, {7})
    assert not {"metrics.level", "wall_seconds", "AgentID"} & {*rows}


def test_rows_of_batch_run_come_first(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(FILES)
    done = run(
        *QUICK, model="m.py:Pond", parameters={"rain": [1], "seed": [1]}, steps=2, quiet=True
    )
    assert len(pd.DataFrame(done)) == 3
    as_in_mesa = pd.DataFrame(done).drop(columns=["AgentID", "size"]).head(1)
    assert "size.mean" not in as_in_mesa
    pd.testing.assert_frame_equal(done.to_frame().iloc[:, : as_in_mesa.shape[1]], as_in_mesa)


def test_row_has_the_result_of_the_run_if_the_model_collects_before_its_work(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    collect = "self.datacollector.collect(self)"
    source = (
        FILES["m.py"].replace(collect, "").replace("self.level +=", f"{collect}; self.level +=")
    )
    write({"m.py": source})
    done = run(*QUICK, model="m.py:Pond", steps=2, replicates=1, quiet=True)
    assert done.to_frame()["level"].tolist() == done.means["level"].tolist() == [2]


def test_result_takes_the_name_of_a_parameter_as_in_the_means(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(FILES | {"namesake.py": "def leak(model): return model.level + 100"})
    named = ("collect.reporters=namesake.py", "+outcomes.rain='10 * level'")
    usual = {"model": "m.py:Pond", "steps": 2, "replicates": 1, "quiet": True}
    done = run(*QUICK, *named, parameters={"rain": [1, 2]}, **usual)
    for frame in (done.to_frame(), done.means):
        columns = frame[["parameters.rain", "rain", "leak"]]
        assert columns.to_numpy().tolist() == [[1, 20, 102], [2, 40, 104]]


def test_collected_cost_and_weighted_cost_have_a_column_each(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": FILES["m.py"].replace('{"level": "level"}', '{"cost": "level"}')})
    usual = {"model": "m.py:Pond", "steps": 2, "replicates": 1, "quiet": True}
    done = run(*QUICK, "+comparison.cost={cost: 10}", **usual)
    assert done.to_frame().filter(like="cost").to_dict("list") == {
        "cost": [2],
        "metrics.cost": [20],
    }
    assert done.means.filter(like="cost").to_dict("list") == {"metrics.cost": [2], "cost": [20]}


@pytest.mark.parametrize("lengths", [[50], [50, 60]])
def test_number_of_steps_does_not_hide_a_parameter_length(tmp_path, monkeypatch, lengths):
    monkeypatch.chdir(tmp_path)
    source = """
        class Lane:
            def __init__(self, length=1):
                self.cars, self.running = 0, True

            def step(self):
                self.cars += 2
                self.running = self.cars < 6

            def metrics(self):
                return {"cars": self.cars}
    """
    write({"m.py": source})
    usual = {"model": "m.py:Lane", "steps": 9, "replicates": 1, "quiet": True}
    done = run(*QUICK, parameters={"length": lengths}, **usual)
    for frame in (done.to_frame(), done.means, pd.DataFrame(done)):
        assert (frame["length"].tolist(), set(frame["run.length"])) == (lengths, {3})
    assert set(done.to_frame()["Step"]) == set(pd.DataFrame(done)["Step"]) == {3}
