"""The names that the manual of the last release shows still work: see `tests/support/surface`."""

import re

import pytest
import yaml

from quorumlab.flows.assembly.compose import compose_experiment
from tests.support.commands.inline import call, own_environment
from tests.support.docs.pages import ROOT
from tests.support.surface import record, services

NAMES = yaml.load((ROOT / "tests/support/surface/names.yaml").read_text(), yaml.CSafeLoader)
REQUIRED = {
    "design.factors=null": "design.factors={simulation: {nodes: [10, 20]}}",
    'design.path="???"': "design.path=points.csv",
    "program=null": "program='echo {seed}'",
}
"""Values for keys that have no default."""


def lost(part, today):
    found = []
    for name, items in NAMES[part].items():
        if name not in today:
            found.append(name)
        else:
            found += [f"{name} {item}" for item in items if item not in today[name]]
    return found


def test_commands_and_flags_stay():
    assert lost("commands", record.commands()) == []


def test_python_names_keep_their_members_and_parameters():
    today = {name: record.members(name) for name in NAMES["names"]}
    assert lost("names", today) == []


def test_deployments_keep_their_parameters():
    assert lost("deployments", record.deployments(ROOT)) == []


def test_routes_metrics_and_variables_stay():
    assert lost("strings", record.strings(ROOT)) == []


def test_every_scene_in_mlflow_and_prefect_has_a_test():
    """They are spread over the tests that run such an experiment anyway."""
    code = "".join(file.read_text() for file in ROOT.glob("tests/integration/**/test_*.py"))
    parts = {"mlflow": "mlflow", "flow_run": "flow runs", "deployments": "deployments"}
    asked = re.findall(rf'lost_in_({"|".join(parts)})\(.*, "([^"]+)"\)', code)
    recorded = {(part, scene) for part, scenes in services.RECORD.items() for scene in scenes}
    assert {(parts[function], scene) for function, scene in asked} == recorded


@pytest.fixture(scope="module")
def result_files(tmp_path_factory):
    def succeed(*arguments):
        done = call(*arguments)
        assert done.code == 0, done.err

    with own_environment():
        return record.result_files(succeed, tmp_path_factory.mktemp("surface"))


def test_result_files_keep_their_fields(result_files):
    assert lost("files", result_files) == []


def test_studies_and_profiles_stay():
    presets = [c for c in NAMES["overrides"] if c.startswith(("+study", "profile"))]
    assert set(presets) <= record.overrides(ROOT).keys()


def test_every_key_of_every_choice_is_accepted(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "points.csv").write_text("simulation.nodes\n10\n20\n")
    keys = NAMES["overrides"]
    groups = {}
    for choice in keys:
        if choice and not choice.startswith(("+study", "profile", "model")):
            groups.setdefault(choice.partition("=")[0], []).append(choice)
    # Composing is slow: take all groups at once.
    rounds = range(max(map(len, groups.values()), default=1))
    commands = [[choices[n % len(choices)] for choices in groups.values()] for n in rounds]
    commands[0].insert(0, "")  # the keys that need no choice
    commands += [["", choice] for choice in keys if choice.startswith("model")]
    for choices in commands:
        given = [word for choice in choices for word in (choice, *keys[choice]) if word]
        config, _ = compose_experiment([REQUIRED.get(word, word) for word in given])
        assert config.experiment.seed == 1
