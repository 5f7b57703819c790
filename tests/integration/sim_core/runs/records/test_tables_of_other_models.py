"""Tables of functions, files, and agents without reporters."""

import re
import zipfile

import pytest

import quorumlab
from tests.support.commands.inline import call, own_environment
from tests.support.commands.projects import ran, shared_project

ORCHARD = """
import mesa

class Own(mesa.DataCollector):
    def collect(self, model):
        self.model_vars["day"].append(model.steps)

class Orchard(mesa.Model):
    def __init__(self, is_own=False, rng=None):
        super().__init__(rng=rng)
        for row in range(3):
            tree = mesa.Agent(self)
            tree.row, tree.height = row, 0
        self.datacollector = mesa.DataCollector(agent_reporters={"reported": "height"})
        if is_own:
            self.datacollector = Own({"day": "steps"})

    def step(self):
        if self.steps % 2:
            self.datacollector.collect(self)
        for tree in self.agents:
            tree.height += tree.row + 1
"""
PLAIN = """
import pathlib, uuid

class Firm:
    def __init__(self, price):
        self.price, self.sales = price, []

class Market:
    def __init__(self, seed=0):
        self.firms = {"a": Firm(1), "b": Firm(10)}
        self.abroad = {"firms": [Firm(7)]}
        self.log, self.map = [], [[0, 1], [2, 3]]

    def step(self):
        for firm in self.firms.values():
            firm.sales.append(firm.price)
            firm.price *= 2
        self.log.append({"price": firm.price})

def clinic(triage=False, seed=0):
    waits = {"urgent": 5, "minor": 30} if triage else {"urgent": 20, "minor": 20}
    rows = [{"kind": kind, "wait": waits[kind], "label": "x", "age [y]>=65": kind == "minor"} for kind in ("urgent", "urgent", "minor")]
    return {"cost": seed % 7, "patients": rows, "deaths": [] if triage else [{"age": 80}]}

def stamped(seed=0):
    return [{"wait": 3, "id": f"id {uuid.uuid4()}"}]

def leaks(seed=0):
    keys, places = [{"api" + "_key": "sk-" + "1" * 9}], [{"at": [str(pathlib.Path.home() / "x")]}]
    return {"x": 1, "logins": keys, "places": places, "wards": [{"ward": "A"}], "beds": [{"n": 2}]}

def writes(seed=0):
    pathlib.Path("visits.csv").write_text("ward;wait;seen\\n007;2,5;true\\nA&E;4;false\\n")
"""
ONE = ("experiment.replicates=1", "check_seed=false")


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    files = {"orchard.py": ORCHARD, "m.py": PLAIN}
    with own_environment(), shared_project(tmp_path_factory, files):
        yield


def test_attributes_are_of_the_moment_of_the_reporters():
    wanted = ("collect.attributes=[agents.row,agents.height]", "collect.every=1")
    ran("--model", "orchard.py:Orchard", *wanted, "simulation.steps=4", *ONE, name="trees")
    agents = quorumlab.load("trees").agents
    assert list(agents["step"]) == [1, 1, 1, 3, 3, 3]
    assert list(agents["height"]) == list(agents["reported"]) == [0, 0, 0, 2, 4, 6]
    assert list(quorumlab.load("trees").table("agent_attributes", steps=-1)["height"]) == [4, 8, 12]
    at_the_end = {"reported.mean": 8, "reported.median": 8, "reported.mean[row=2]": 12}
    assert (
        quorumlab.load("trees", metrics=at_the_end).runs.loc[0, list(at_the_end)].to_dict()
        == at_the_end
    )


def test_collector_with_a_method_of_its_own_has_the_steps_of_the_model():
    ran(
        "--model",
        "orchard.py:Orchard",
        "parameters.is_own=true",
        "simulation.steps=4",
        *ONE,
        name="own",
    )
    model = quorumlab.load("own").table("model")
    assert list(model["step"]) == list(model["day"]) == [1, 3]


def test_members_of_any_collection_are_recorded_as_they_were():
    wanted = (
        "collect.attributes=[firms.price,firms.sales,abroad.firms.price,log,map]",
        "collect.every=2",
    )
    done = ran("--model", "m.py:Market", *wanted, "simulation.steps=3", ONE[0], name="firms")
    assert (done.values("firms.price.mean"), done.warnings) == ([44], [])
    firm = quorumlab.load("firms").table("firms").query("agent == 'b'")
    assert (list(firm["step"]), list(firm["price"])) == ([0, 2, 3], [10, 40, 80])
    assert list(map(list, firm["sales"])) == [[], [10, 20], [10, 20, 40]]
    assert list(quorumlab.load("firms").table("abroad.firms")["price"]) == [7, 7, 7]
    assert list(quorumlab.load("firms").table("log")["price"]) == [20, 40, 80]
    assert quorumlab.load("firms").table("attributes")["map"][0].tolist() == [[0, 1], [2, 3]]
    assert quorumlab.load("firms").arrays("map")["array"][0].tolist() == [[0, 1], [2, 3]]


def test_attribute_that_no_member_has_is_named():
    done = ran(
        "--model",
        "m.py:Market",
        "collect.attributes=[firms.price,firms.prize]",
        "simulation.steps=2",
        *ONE,
    )
    assert "No member had a value of firms.prize" in done.warnings[0]


def test_returned_records_are_compared_by_group():
    ran("-m", "--model", "m.py:clinic", "parameters.triage=false,true", ONE[1], name="clinic")
    results = quorumlab.load("clinic", metrics=["deaths.age.count"])
    found = results.compare(metrics=["wait.mean"], group="kind").set_index("metric")["difference"]
    assert found.to_dict() == {"wait.mean[kind=minor]": 10, "wait.mean[kind=urgent]": -15}
    said = call("compare", "clinic", "--metric", "wait.sum", "--group", "age [y]>=65").out
    assert "wait.sum[age [y]>=65=True]" in said
    assert "from all rows of its table patients" in said
    said = call("compare", "clinic", "--metric", "wait.count[kind=urgnet]").out
    assert "no run has kind=urgnet. There are: minor, urgent" in said
    assert set(results.table("patients")["metrics.label"]) == {"x"}
    assert list(results.runs["deaths.age.count"]) == [1, 1, 0, 0]
    assert list(results.table("deaths")["age"]) == [80, 80]


def test_file_of_results_is_kept_whole():
    ran("--model", "m.py:writes", "collect.file=visits.csv", *ONE, name="file")
    found = quorumlab.load("file").table("visits")[["ward", "wait", "seen"]]
    assert found.to_numpy().tolist() == [["007", 2.5, True], ["A&E", 4, False]]


def test_replay_names_the_column_that_the_seed_does_not_decide():
    (key,) = ran("--model", "m.py:stamped", *ONE).keys
    done = call("replay", key[:12])
    assert done.code == 1
    assert "the table result differs in id" in done.out


def test_archive_has_no_private_table(tmp_path, monkeypatch):
    monkeypatch.setattr("quorumlab.tasks.executors.open_executor.usable_processors", lambda: 1)
    ran("--model", "m.py:leaks", *ONE, name="leaks")
    ran("--model", "m.py:writes", "collect.file=visits.csv", *ONE, name="file")
    archive, excluded = (
        str(tmp_path / "a.zip"),
        ("--exclude=visits.csv", "--exclude=tables/beds.parquet"),
    )
    done = call("archive", "leaks", "file", archive, *excluded)
    assert done.code == 0, done.err
    with zipfile.ZipFile(archive) as packed:
        assert set(re.findall(r"/tables/(\w+)", " ".join(packed.namelist()))) == {"wards"}
    done = call("reproduce", archive, str(tmp_path / "again"), "--yes")
    assert done.code == 0, done.out + done.err
