"""Nothing that a release offered may leave: see `tests/support/surface`."""

import re

import pytest
import yaml

from quorumlab.flows.config.compose import compose_experiment
from quorumlab.sim_core.compat import finder
from quorumlab.sim_core.compat.commands import IGNORED
from tests.support.commands.inline import call, own_environment
from tests.support.docs.pages import ROOT
from tests.support.surface import record, services

RELEASES = {
    f.stem: yaml.load(f.read_text(), yaml.CSafeLoader)
    for f in ROOT.glob("tests/support/surface/*.yaml")
}
"""0.6.0 was also released as c30dd11d, whose names and stored formats are those of 89b2842d."""
NEWEST = "c42d908e"
REQUIRED = {
    "design.factors=null": "design.factors={simulation: {nodes: [10, 20]}}",
    'design.path="???"': "design.path=points.csv",
    "program=null": "program='echo {seed}'",
}
"""Values for keys that have no default."""
REMOVED = (
    "quorumlab laws",
    "profile --summary",
    "sim_core.contracts",
    "queues.publication",
    "queues.telemetry",
    "quorumlab_alerts_total",
    "quorumlab_cache_megabytes",
    "quorumlab_cache_requests_total",
    "QUORUMLAB_FAULT",
    "QUORUMLAB_RUNNER",
)
"""What had left with its subsystem before 5c4aa13. Nothing is ever added here."""
each_release = pytest.mark.parametrize("release", sorted(RELEASES))


def lost(release, part, today):
    found = []
    for name, items in RELEASES[release][part].items():
        if name not in today:
            found.append(name)
        else:
            found += [f"{name} {item}" for item in items if item not in today[name]]
    return [each for each in found if not any(name in each for name in REMOVED)]


def test_upgrade_page_lists_what_was_removed():
    listed = (ROOT / "docs/releases/0.2.0.md").read_text().partition("## Removed")[2]
    assert set(REMOVED) <= set(re.findall("`(.+?)`", listed))


@each_release
def test_commands_and_flags_stay(release):
    today = {name: [*flags, "--debug"] for name, flags in record.commands().items()}
    today["quorumlab benchmark"] += ["--suite", *IGNORED["benchmark"]]  # `main` takes these out
    today["quorumlab data fetch"] += IGNORED["data"]
    assert lost(release, "commands", today) == []


@each_release
def test_python_names_keep_their_members_and_parameters(release):
    finder.install()
    names = [name for name in RELEASES[release]["names"] if not name.startswith(REMOVED)]
    today = {name: record.members(name) for name in names}
    assert lost(release, "names", today) == []


@each_release
def test_deployments_keep_their_parameters(release):
    assert lost(release, "deployments", record.deployments(ROOT)) == []


@each_release
def test_routes_metrics_and_variables_stay(release):
    assert lost(release, "strings", record.strings(ROOT)) == []


def test_every_scene_in_mlflow_and_prefect_has_a_test():
    """They are spread over the tests that run such an experiment anyway."""
    code = "".join(file.read_text() for file in ROOT.glob("tests/integration/**/test_*.py"))
    parts = {"mlflow": "mlflow", "flow_run": "flow runs", "deployments": "deployments"}
    asked = re.findall(rf'lost_in_({"|".join(parts)})\(.*, "([^"]+)"\)', code)
    recorded = {(part, scene) for each in services.RECORDS for part in each for scene in each[part]}
    assert {(parts[function], scene) for function, scene in asked} == recorded


@pytest.fixture(scope="module")
def result_files(tmp_path_factory):
    def succeed(*arguments):
        done = call(*arguments)
        assert done.code == 0, done.err

    with own_environment():
        return record.result_files(succeed, tmp_path_factory.mktemp("surface"))


@each_release
def test_result_files_keep_their_fields(release, result_files):
    assert lost(release, "files", result_files) == []


@each_release
def test_studies_and_profiles_stay(release):
    presets = [c for c in RELEASES[release]["overrides"] if c.startswith(("+study", "profile"))]
    assert set(presets) <= record.overrides(ROOT).keys()


def keys_to_try(release):
    """Return the keys by choice, without the choices whose keys and values the newest release has too."""
    newest = {} if release == NEWEST else RELEASES[NEWEST]["overrides"]
    return {
        choice: words
        for choice, words in RELEASES[release]["overrides"].items()
        if not choice or choice not in newest or not set(words) <= set(newest[choice])
    }


@each_release
def test_every_key_of_every_choice_is_accepted(release, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "points.csv").write_text("simulation.nodes\n10\n20\n")
    keys = keys_to_try(release)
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
        assert config.experiment.replicates == 5
