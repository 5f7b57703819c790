"""A Hydra application gets the configuration that its own command line would compose."""

from __future__ import annotations

import shlex

import pytest

import quorumlab
from tests.support.commands.inline import QUICK, call
from tests.support.commands.projects import attempt, ran, shared_project
from tests.support.hydra_oracle.applications import drawn_sweep
from tests.support.hydra_oracle.comparison import by_hydra, by_quorumlab

FILES = {
    "app.py": """
        import hydra

        @hydra.main(version_base=None, config_path="cfg", config_name="main")
        def main(cfg):
            y = 10 + cfg.rule.size if cfg.rule.kind == "add" else 10 * cfg.rule.size
            seeds = {"first": cfg.seed, "of_rule": cfg.rule.get("seed", -1)}
            return {"y": y * cfg.factor, "letters": len(cfg.tag), "port": cfg.source.port, **seeds}

        if __name__ == "__main__":
            main()
    """,
    "timed.py": """
        import hydra

        @hydra.main(version_base=None, config_path="cfg", config_name="main")
        def train(cfg):
            factor = 1
            print(f"y: {factor + 10 * cfg.factor}")

        if __name__ == "__main__":
            print("starting")
            train()
    """,
    "plain.py": "def f(rule=None): return 1",
    "cfg/main.yaml": "{defaults: [_self_, rule: add, db@source: lite], seed: 0, factor: 1, tag: ''}",
    "cfg/open.yaml": "{defaults: [_self_, rule: '???', db@source: lite], seed: 0, factor: 1, tag: ''}",
    "cfg/swept.yaml": "{defaults: [main], hydra: {sweeper: {params: {factor: '1,2', seed: '4,5'}}}}",
    "cfg/db/lite.yaml": "{port: 0, debug: false}",
    "cfg/rule/add.yaml": "{kind: add, size: 1, seed: '${seed}'}",
    "cfg/rule/times.yaml": "{kind: times, size: 1, seed: '${seed}'}",
    "cfg/rule/noisy.yaml": "{kind: times, size: 1, seed: 7}",
    "cfg/twice/on.yaml": "# @package _global_\nfactor: 2",
    "cfg/thrice/on.yaml": "# @package _global_\nfactor: 3",
    "conf/model/app.yaml": "{program: 'app.py:main', parameters: {rule: times, source: {port: 1}}}",
    "conf/study/port.yaml": "{model: app.py, parameters: {source.port: 2, source.debug: yes}}",
    "z.csv": "parameters.tag\n00501\n10001\n",
    "conf/study/sizes.yaml": """
        model: app.py
        parameters: {rule: {size: 3}, tag: "${parameters.rule}-${parameters.rule.size}"}
        points: {usual: [], other: [parameters.rule=add]}
    """,
}
ONCE = ("experiment.replicates=1", "check_seed=false")


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        yield


@pytest.mark.parametrize("seed", [1, 2])
def test_generated_application_composes_as_with_its_own_multirun(seed, tmp_path):
    sweep = drawn_sweep(seed)
    assert by_quorumlab(sweep, tmp_path / "ours") == by_hydra(sweep, tmp_path / "theirs")


def test_option_and_key_inside_it_are_both_factors_and_pass_the_check():
    sweep = ("parameters.rule.size=2,3", "parameters.rule=add,times", "parameters.rule.kind=times")
    found = ran("-m", "--model", "app.py", *sweep, "experiment.replicates=1", name="both")
    assert not found.warnings
    means = quorumlab.load("both").means[["rule", "rule.size", "y"]]
    assert means.to_numpy().tolist() == [
        ["add", 2, 20],
        ["times", 2, 20],
        ["add", 3, 30],
        ["times", 3, 30],
    ]


def test_files_give_option_and_key_and_references_read_both():
    found = ran("+study=sizes", *ONCE)
    assert found.values("y") == [10 * 3, 10 + 3]
    assert found.values("letters") == [len("times-3"), len("add-3")]


def test_dotted_key_of_a_study_replaces_the_nested_one_of_its_model():
    assert ran("+study=port", *ONCE).values("port") == [2]


def test_advice_about_leading_zeros_in_a_table_leads_to_strings():
    words = ("--model", "app.py", "design=table", "design.path=z.csv", *ONCE)
    done = attempt(*words)
    assert (done.code, "parameters.tag='00501'" in done.err) == (2, True), done
    assert ran(*words, "parameters.tag='00501'").values("letters") == [5, 5]


def test_only_a_key_without_an_interpolation_gets_a_seed_of_its_own():
    found = ran("-m", "--model", "app.py:main", "parameters.rule=add,noisy", *ONCE)
    linked, own = found.values("of_rule")
    assert found.values("first") == [linked, linked]
    assert own not in (7, linked)


def test_order_of_added_groups_is_part_of_a_run():
    groups = ["parameters.twice='on'", "parameters.thrice=on"]
    assert ran("--model", "app.py", *groups, *ONCE).values("y") == [11 * 3]
    assert ran("--model", "app.py", *groups[::-1], *ONCE).values("y") == [11 * 2]


def test_python_call_sweeps_a_mandatory_group_with_a_key_inside():
    parameters = {"rule": ["add", "times"], "rule.size": 4}
    settings = [f"{key}={value}" for key, value in QUICK.items()]
    results = quorumlab.run(
        "config_name=open", *ONCE, *settings, model="app.py", parameters=parameters
    )
    assert results.means["y"].tolist() == [10 + 4, 10 * 4]


def test_function_is_not_given_a_string_and_a_key_inside_it():
    with pytest.raises(quorumlab.UserError, match=r"parameters\.rule\.size is given twice"):
        quorumlab.run(model="plain.py:f", parameters={"rule": "add", "rule.size": 4})


def test_draws_keep_the_key_inside_each_option():
    words = ("parameters.rule=add", "parameters.rule.size=4", "experiment.replicates=4")
    drawn = "uncertainty.factors={parameters.rule:[add,times]}"
    assert set(ran("--model", "app.py", *words, drawn).values("y")) == {10 + 4, 10 * 4}


def test_advice_about_the_applications_own_sweep_leads_to_its_runs():
    done = attempt("--model", "app.py", "config_name=swept")
    advice = "-m 'parameters.factor=1,2' 'experiment.seeds=[4,5]'"
    assert (done.code, advice in done.err) == (2, True), done
    found = ran("--model", "app.py", "config_name=swept", *shlex.split(advice), "check_seed=false")
    assert list(zip(found.values("y"), found.values("first"), strict=True)) == [
        (11, 4),
        (11, 5),
        (22, 4),
        (22, 5),
    ]


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("parameters.rule=tmies", "Could not find 'rule/tmies'"),
        ("parameters.rule.sise=2", "use parameters.+rule.sise=2"),
        ("parameters.db=lite", "Write parameters.db@source=OPTION"),
        ("-m parameters.tag=choice(1.9,1.10)", "1.10 is read as a number"),
        ("config_name=open", "You must specify 'rule'"),
        ("config_name=none", "Cannot find primary config 'none'"),
        (
            "parameters.rule=add uncertainty.factors={parameters.rule:[add,noisy]}",
            "parameters.rule cannot be drawn or searched for",
        ),
    ],
)
def test_override_that_does_not_fit_is_refused_before_any_run(words, message):
    done = attempt("--model", "app.py", *words.split())
    assert (done.code, message in done.err) == (2, True), done


def test_application_with_further_lines_is_not_run_as_a_script_with_constants():
    done = attempt("--model", "timed.py", "parameters.factor=2", *ONCE)
    advice = "--model timed.py:train"
    assert (done.code, advice in done.err) == (2, True), done
    assert ran(*advice.split(), "parameters.factor=2", *ONCE).values("y") == [21]


def test_config_name_is_refused_for_another_model():
    done = call("run", "--model", "plain.py:f", "config_name=small")
    assert (done.code, "is no function with @hydra.main" in done.err) == (2, True), done
