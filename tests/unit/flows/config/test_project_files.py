"""The project's conf/ works as in any Hydra application, and its mistakes name file and key."""

from datetime import datetime
from pathlib import Path

import hydra
import pytest
import yaml

from quorumlab.flows.assembly.compose import compose_experiment
from quorumlab.flows.cli.application import application
from quorumlab.flows.config.files.choices import choices_of
from quorumlab.sim_core.errors import ConfigurationError

GLOBAL = "# @package _global_\n"
SWEEP = GLOBAL + "hydra: {sweeper: {params: {simulation.nodes: '5,6', simulation.steps: '7,8'}}}"


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, text, folder="conf"):
    file = Path(folder, f"{name}.yaml")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)


def sizes(*overrides, **options):
    config, points = compose_experiment(overrides, **options)
    each = [config.with_settings(point.settings) for point in points] or [config]
    return [(one.simulation.nodes, one.simulation.steps) for one in each]


def test_project_comes_before_the_package_until_it_is_left(monkeypatch):
    write("study/quickstart", GLOBAL + "simulation: {nodes: 7}")
    assert sizes("+study=quickstart") == [(7, 100)]
    monkeypatch.chdir("conf")
    assert sizes("+study=quickstart") == [(50, 100)] * 2


def test_another_application_keeps_its_files():
    write("config", "defaults: [{model: resnet}, _self_]\nepochs: 3")
    write("model/resnet", "layers: 50")
    assert sizes() == [(100, 100)]
    assert "resnet" not in choices_of("model")
    with hydra.initialize_config_dir(str(Path("conf").absolute()), version_base=None):
        assert hydra.compose("config") == {"model": {"layers": 50}, "epochs": 3}


def test_config_of_the_project_extends_ours():
    write("config", "defaults:\n  - quorumlab\n  - _self_\nsimulation: {nodes: 9}")
    assert sizes("profile=edge", "adversary=poisoner") == [(9, 100)]


def test_sweep_in_a_file_gives_way_to_the_command_line():
    write("study/grid", SWEEP)
    assert sizes("+study=grid") == [(5, 7), (5, 8), (6, 7), (6, 8)]
    assert sizes("+study=grid", "simulation.nodes=9") == [(9, 7), (9, 8)]


def test_interpolations_follow_each_point_and_share_one_time():
    write("town/small", "people: 5")
    write("town/large", "people: 9")
    write("study/towns", GLOBAL + "simulation:\n  nodes: ${town.people}\n  steps: ${.nodes}")
    name = "experiment.name=${hydra:runtime.choices.study}-${now:%Y-%f}"
    assert sizes("+study=towns", "+town=small,large", name, multirun=True) == [(5, 5), (9, 9)]
    config, _ = compose_experiment(["+study=towns", "+town=small", name])
    assert config.experiment.name.startswith(f"towns-{datetime.now().astimezone().year}-")


@pytest.mark.parametrize("option", ["--config-path", "--config-dir"])
def test_printed_job_runs_the_same_points(option, capsys):
    write("mine", SWEEP + "\ndefaults: [config, _self_]", folder="else where")
    application()(
        ["run", option, "else where", "-cn", "mine.yaml", "--cfg", "job"], standalone_mode=False
    )
    printed = capsys.readouterr().out
    assert yaml.safe_load(printed)["points"]["nodes-5_steps-8"] == [
        "simulation.nodes=5",
        "simulation.steps=8",
    ]
    write("printed", printed)
    assert sizes(config_name="printed") == [(5, 7), (5, 8), (6, 7), (6, 8)]


def test_range_is_decimal_and_a_name_may_be_digits():
    words = ["adversary=poisoner", "adversary.share=range(0.1,0.4,0.1)", "experiment.name=2024_01"]
    config, points = compose_experiment(words, multirun=True)
    assert [point.label for point in points] == ["share-0.1", "share-0.2", "share-0.3"]
    assert config.experiment.name == "2024_01"


@pytest.mark.parametrize(
    ("override", "advice"),
    [("hydra/launcher=joblib", "executor.num_cpus"), ("experiment.seed=1,2,3", "replicates=3")],
)
def test_habits_from_hydra_get_their_equivalent(override, advice):
    with pytest.raises(ConfigurationError, match=advice):
        compose_experiment([override], multirun=True)


@pytest.mark.parametrize(
    ("text", "named"),
    [
        (GLOBAL + "simulation: {nodes: [", "line 2"),
        (GLOBAL + "- a", "KEY: VALUE"),
        (GLOBAL + "simulation: {nodes: many}", "simulation.nodes"),
        (GLOBAL + "simulaton: {nodes: 5}", "did you mean simulation"),
        (GLOBAL + "program: shop.py:run", "override /model: external"),
        (GLOBAL + "size: ???", "size: this needs a value"),
        (GLOBAL + "simulation: {nodes: '${size}'}", "simulation.nodes: .*size"),
        (GLOBAL + "experiment: {name: '${oc.env:USER}'}", "experiment.name: oc.env"),
        (GLOBAL + "points: {few: [simulation.node=5]}", "points.few: .*simulation.nodes"),
        (GLOBAL + "points: {' few': []}", "points.few: .*' few'"),
        (GLOBAL + "points: {few: []}\ncomparison: {baseline: many}", "comparison.baseline"),
        (GLOBAL + "hydra: {sweeper: {params: {simulation.node: '5,6'}}}", "simulation.nodes"),
        (GLOBAL + "defaults: [{override /hydra/launcher: joblib}]", "executor.num_cpus"),
        (GLOBAL + "defaults: [{override /model: fishy}]", "model/fishy"),
    ],
)
def test_mistake_names_its_file_and_key(text, named):
    write("study/wrong", text)
    with pytest.raises(ConfigurationError, match=f"^conf/study/wrong.yaml: .*{named}"):
        compose_experiment(["+study=wrong"])


def test_mistake_on_the_command_line_blames_no_file():
    write("study/right", GLOBAL + "simulation: {nodes: 5}")
    with pytest.raises(ConfigurationError, match=r"^invalid configuration"):
        compose_experiment(["+study=right", "simulation.nodes=many"])


@pytest.mark.parametrize("start", ["\ufeff", "---\n"])
def test_header_counts_however_the_file_starts_and_a_study_needs_none(start):
    write("size/small", f"{start}# @package simulation\r\nnodes: 5\r\n")
    write("study/short", f"{start}simulation: {{steps: 6}}")
    assert sizes("+size=small", "+study=short") == [(5, 6)]


def test_settings_without_effect_are_not_silent(capsys):
    write("size/small", "nodes: 5")
    with pytest.raises(ConfigurationError, match=r"^conf/size/small.yaml: size: nothing uses"):
        compose_experiment(["+size=small"])
    compose_experiment(["+study=quickstart", "consensus.committee=7"])
    assert "consensus.committee=7 has no effect" in capsys.readouterr().err
