"""The same values give the same runs, whether a sweep, a part, a design, a table or a search has them."""

import json
import re
import subprocess
import sys
from pathlib import Path
from textwrap import dedent

import pytest

import quorumlab
from quorumlab.flows.assembly.compose import compose_experiment, compose_optimisation
from quorumlab.flows.config.parse.command import choose_model
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.methods.choice import first_plan
from tests.support.commands.inline import call
from tests.support.commands.projects import SETTINGS, shared_project, write
from tests.support.own_models.agentpy_like import GROWTH, LIBRARY
from tests.support.own_models.interpreters import environment_with

FILES = {
    "m.py": """
        def run(n=1, rule="a", loads=(1, 2), rates=None, seed=0):
            return n

        def town(city="a", rates={"birth": 1, "death": 2}, random_seed=None):
            return 1

        def other(n=1, more=2):
            return n

        class Steps:
            def __init__(self, n=1, seed=0):
                self.n, self.tax, self.done = n, 0, False
            def step(self):
                self.done = True
                self.t = getattr(self, "t", 0) + 1
                return {"n": self.n, "t": self.t}

        class Whole:
            def __init__(self, n=1): self.n = n
            def run(self): return self.n
    """,
    "town.py": """
        import mesa

        class Town(mesa.Model):
            def __init__(self, n=1, rng=None):
                super().__init__(rng=rng)
                self.n = n
                self.datacollector = mesa.DataCollector({"n": "n"})
            def step(self): self.datacollector.collect(self)
    """,
    "script.py": "n = 1\nprint('result:', n)\n",
    "growth.py": GROWTH,
    **LIBRARY,
}
NUMBERS = [2, 3, 4, 5]
CASES = {
    "function": ("m.py:run", "parameters.n", NUMBERS, []),
    "strings": ("m.py:run", "parameters.rule", ["b", "c", "d", "e"], []),
    "element": ("m.py:run", "parameters.loads.1", NUMBERS, ["parameters.loads=[7,8]"]),
    "derived": (
        "m.py:run",
        "parameters.n",
        NUMBERS,
        ["parameters.n=1", "parameters.rule=r${parameters.n}"],
    ),
    "stepped": ("m.py:Steps", "parameters.n", NUMBERS, []),
    "intervention": ("m.py:Steps", "intervention.tax", NUMBERS, ["intervention={step:1,tax:1}"]),
    "method": ("m.py:Whole", "parameters.n", NUMBERS, []),
    "mesa": ("town.py:Town", "parameters.n", NUMBERS, []),
    "agentpy": ("growth.py:Growth", "parameters.steps", NUMBERS, ["parameters.steps=3"]),
    "script": ("script.py", "parameters.n", NUMBERS, []),
    "command": ("echo {n}", "parameters.n", NUMBERS, ["parameters.n=1"]),
    "network": (None, "simulation.nodes", [20, 21, 22, 23], []),
    "group": (None, "consensus", ["majority", "bft"], []),
}
OF_THE_CALL = {
    "stop_when": ("m.py:Steps", "stop_when", ["done", "never"], []),
    "seed_type": ("m.py:run", "seed_type", ["int31", "numpy"], []),
    "program": ("m.py:run", "program", ["m.py:run", "m.py:other"], []),
}
"""These keys decide how the model is called."""
WITHOUT_VALUE = {
    "undeclared": ("growth.py:Growth", "parameters.steps", NUMBERS, []),
    "dictionary": ("m.py:run", "parameters.rates.birth", NUMBERS, []),
}


@pytest.fixture(scope="module", autouse=True)
def project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES) as folder:
        yield folder


def chosen(model):
    python = Path(sys.executable) if model else None
    return [*choose_model(model, python), "experiment.replicates=1"]


def runs_of(config, points=()):
    """Return what decides the result of each run. Neither horizon nor binding is always in the key."""
    specs = [run.spec for run in first_plan(config, points).runs]
    return [(spec.run_key, spec.steps, getattr(spec.config, "binding", None)) for spec in specs]


def one_by_one(model, key, values, others):
    """Return the runs of a separate command for each value, which has no other point."""
    others = [word for word in others if not word.startswith(f"{key}=")]
    commands = ([*chosen(model), *others, f"{key}={value}"] for value in values)
    return [run for words in commands for run in runs_of(*compose_experiment(words))]


@pytest.mark.parametrize("case", [*CASES, *OF_THE_CALL, *WITHOUT_VALUE])
def test_sweep_part_design_and_table_have_the_runs_of_single_commands(case, tmp_path):
    model, key, values, others = (CASES | OF_THE_CALL | WITHOUT_VALUE)[case]
    listed = ",".join(map(str, values))
    table = tmp_path / "table.csv"
    table.write_text("\n".join(map(str, [key, *values])))
    expected = one_by_one(model, key, values, others)
    for way in (
        [f"{key}={listed}"],
        [f"+points.part=['{key}={listed}']"],
        ["design=grid", f"design.factors={{{key}: [{listed}]}}"],
        ["design=table", f"design.path={table}"],
    ):
        composed = compose_experiment([*chosen(model), *others, *way], multirun=True)
        assert runs_of(*composed) == expected, way


@pytest.mark.parametrize(("key", "second"), [("rates", "{birth: 5}"), ("random_seed", "null")])
def test_derived_value_may_be_a_number_at_the_first_point_only(key, second):
    others = [f"+of={{a: 3, b: {second}}}", f"parameters.{key}='${{of.${{parameters.city}}}}'"]
    sweep = compose_experiment(
        [*chosen("m.py:town"), *others, "parameters.city=a,b"], multirun=True
    )
    assert runs_of(*sweep) == one_by_one("m.py:town", "parameters.city", "ab", others)


def test_pasted_numbers_are_refused_at_a_later_point():
    words = ["parameters.rule=a,'2'", "parameters.n=${parameters.rule}-1"]
    with pytest.raises(ConfigurationError, match="gives the string '2-1'"):
        compose_experiment([*chosen("m.py:run"), *words], multirun=True)


def search_over(model, key, values, others):
    starts = ",".join(f"{{{key}: {value}}}" for value in values)
    return compose_optimisation(
        [
            *chosen(model),
            *others,
            f"optimise.factors={{{key}: [{','.join(map(str, values))}]}}",
            f"optimise.metric={'n:higher' if model else 'f1'}",
            f"optimise.start=[{starts}]",
            f"optimise.trials={len(values)}",
        ]
    )


@pytest.mark.parametrize("case", CASES)
def test_search_has_the_runs_of_single_commands(case):
    assert runs_of(search_over(*CASES[case])) == one_by_one(*CASES[case])


@pytest.mark.parametrize("case", OF_THE_CALL)
def test_search_over_the_way_of_calling_is_refused(case):
    with pytest.raises(ConfigurationError, match=rf"{case} cannot be drawn or searched for.* -m"):
        search_over(*OF_THE_CALL[case])


def parameters_of(*overrides):
    config, points = compose_experiment([*chosen("m.py:run"), *overrides])
    return [config.with_settings(point.settings).parameters for point in points]


def test_column_sets_a_key_of_a_dictionary_that_has_no_value(tmp_path):
    table = tmp_path / "table.csv"
    table.write_text("label,n,rates.birth,rates.kind\nplain,2,,\nfast,2,0.5,linear\n")
    rates = [point["rates"] for point in parameters_of("design=table", f"design.path={table}")]
    assert rates == [None, {"birth": 0.5, "kind": "linear"}]


def test_column_of_draws_asks_for_a_value_of_a_new_key(tmp_path):
    table = tmp_path / "draws.csv"
    table.write_text("rates.birth\n0.1\n0.2\n")
    with pytest.raises(ConfigurationError, match=r"give this key a value: parameters.rates.birth="):
        parameters_of(f"uncertainty.table={table}")
    parameters_of(f"uncertainty.table={table}", "parameters.rates.birth=0.1")


def test_factor_in_a_derived_section_leaves_its_other_keys():
    section = ("+usual={birth: 1, death: 2}", "parameters.rates=${usual}")
    design = ("design=grid", "design.factors={parameters.rates.birth: [3,4,5]}")
    points = parameters_of(*section, *design, "parameters.n=${parameters.rates.death}")
    assert [point["n"] for point in points] == [2, 2, 2]
    rates = [point["rates"] for point in points]
    assert rates == [{"birth": birth, "death": 2} for birth in (3, 4, 5)]


def test_name_may_refer_to_a_factor_of_a_design_but_an_outcome_may_not():
    design = ("parameters.n=1", "design=grid", "design.factors={parameters.n: [2,3]}")
    points = parameters_of(*design, "experiment.name=n${parameters.n}")
    assert [point["n"] for point in points] == [2, 3]
    with pytest.raises(ConfigurationError, match="may not differ in outcomes"):
        parameters_of(*design, "outcomes.x='result * ${parameters.n}'")


BY_HAND = """
    import json, sys
    from growth import Growth

    sizes = []
    for steps in json.loads(sys.argv[1]):
        model = Growth({"steps": steps})
        model.run(display=False)
        sizes.append(model.size)
    print(sizes)
"""
RANGE = "{parameters.steps: {low: 2, high: 9, integer: true}}"
LISTED = "{parameters.steps: [2,5,9]}"
WAYS = {
    "design": ("run", "design=grid", f"design.factors={LISTED}"),
    "table": ("run", "design=table", "design.path=steps.csv"),
    "search": (
        "optimise",
        f"optimise.factors={LISTED}",
        "optimise.metric=size:higher",
        "optimise.confirm=0",
    ),
    "draws": ("run", f"uncertainty.factors={RANGE}", "experiment.replicates=6"),
    "calibration": (
        "calibrate",
        f"calibrate.factors={RANGE}",
        "calibrate.data=size.csv",
        "calibrate.noise={kind: normal, sd: 1}",
        "calibrate.runs=200",
        "isolation=none",
    ),
}


@pytest.fixture(scope="module", params=["like", pytest.param("real", marks=pytest.mark.nightly)])
def agentpy(request, tmp_path_factory):
    """Return the interpreter, and the files of a project with an AgentPy model."""
    files = {"growth.py": GROWTH, "steps.csv": "steps\n2\n5\n9\n", "size.csv": "size\n7\n"}
    if request.param == "like":
        return sys.executable, files | LIBRARY
    request.getfixturevalue("package_index")
    return str(environment_with(tmp_path_factory.mktemp("own"), "agentpy==0.1.5")), files


@pytest.fixture
def growth(agentpy, tmp_path, monkeypatch):
    """Return a function that starts the experiment `growth` in a new project."""
    python, files = agentpy
    monkeypatch.chdir(tmp_path)
    write(files)

    def start(name, *overrides):
        keys = {word.partition("=")[0] for word in overrides}
        usual = [word for word in SETTINGS if word.partition("=")[0] not in keys]
        model = ("--model", "growth.py:Growth", "--python", python, "experiment.name=growth")
        return call(name, *model, *usual, *overrides, columns=400)

    return start


def steps_and_sizes():
    runs = quorumlab.load("growth").runs
    return runs["parameters.steps"].astype(int).tolist(), runs["size"].tolist()


def expect_sizes_by_hand(python):
    steps, sizes = steps_and_sizes()
    script = [python, "-c", dedent(BY_HAND), json.dumps(steps)]
    assert sizes == json.loads(subprocess.check_output(script))
    assert max(steps) > 2


@pytest.mark.nightly_except("like-design")
@pytest.mark.parametrize("way", ["design", "table", "search"])
def test_each_point_of_agentpy_runs_for_its_own_steps(way, growth, agentpy):
    done = growth(*WAYS[way], "parameters.steps=2")
    assert done.code == 0, done.err
    expect_sizes_by_hand(agentpy[0])


@pytest.mark.parametrize("way", ["draws", pytest.param("calibration", marks=pytest.mark.nightly)])
def test_drawn_steps_run_for_their_length_once_the_longest_fits(way, growth, agentpy):
    refused = growth(*WAYS[way], "parameters.steps=2")
    assert not Path("workspace/experiments/growth").exists()
    (advice,) = re.findall(r"Set (parameters.steps=9),", refused.err)
    done = growth(*WAYS[way], advice)
    assert done.code == 0, done.err
    expect_sizes_by_hand(agentpy[0])


def test_steps_that_follow_drawn_values_must_fit_too(growth):
    derived = "parameters.steps=${calc:${parameters.days} * ${parameters.per_day}}"
    factors = "{parameters.days: [1,3], parameters.per_day: [2,4]}"
    given = ("parameters.days=3", "parameters.per_day=2", f"uncertainty.factors={factors}")
    assert "can ask for 12 steps" in growth("run", derived, *given).err


def test_design_may_have_a_horizon_that_fits_its_longest_point(growth):
    assert growth(*WAYS["design"], "parameters.steps=9", "simulation.steps=9").code == 0
    assert steps_and_sizes() == ([2, 5, 9], [2, 5, 9])
