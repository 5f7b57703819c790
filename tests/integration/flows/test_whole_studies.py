"""Studies with parts, formulas and slices, against what their models give by their formulas."""

import json
import re
from pathlib import Path

import pandas as pd
import pytest

import quorumlab
from quorumlab.flows.assembly.compose import compose_study
from quorumlab.flows.config.parse.command import choose_model
from quorumlab.sim_core.errors import ConfigurationError
from tests.support.commands.inline import QUICK, call
from tests.support.commands.projects import attempt, ran, shared_project, write

FILES = {
    "link.py": """
        import random

        def link(size=1, tries=1, loss=0.0, area=1, seed=0):
            noise = random.Random(f"{seed} {size} {tries}").gauss(0, 0.01)
            return {"memory": 10 * size + tries * (1 - 4 * loss) + noise, "got": float(area)}
    """,
    "conf/study/both.yaml": """
        # @package _global_
        parameters:
          size: 1
          tries: 1
          area: ${calc:${parameters.size} * ${parameters.tries}}
        points:
          grid: ["parameters.size=1,2,3", "parameters.tries=1,2"]
          lossy: ["parameters.tries=1,2", "parameters.loss=0,0.5"]
          control: [parameters.size=60, parameters.tries=0]
        outcomes: {used: "memory:lower"}
    """,
}
MODEL = ("--model", "link.py:link", "check_seed=false", "experiment.replicates=3")
POINTS = [(size, tries, 0) for size in (1, 2, 3) for tries in (1, 2)]
POINTS += [(1, 1, 0.5), (1, 2, 0.5), (60, 0, 0)]
SETTINGS = [f"{key}={value}" for key, value in QUICK.items()]


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        ran(*MODEL, "+study=both", name="both")
        yield


def composed(*overrides):
    return compose_study([*choose_model("link.py:link", None), *overrides], multirun=True)


def claims(*words):
    """Return the clauses of the first sentence, without their numbers."""
    lines = re.search(r"• \w+ (.*(\n  .*)*)", call("compare", *words, columns=600).out)[1]
    first = " ".join(lines.split())
    return sorted(re.sub(r" \([^)]*\)", "", first).strip().split("; "))


def test_parts_add_up_and_a_shared_point_is_simulated_once():
    results = quorumlab.load("both")
    means = results.means
    assert list(means[["size", "tries", "loss"]].itertuples(index=False)) == POINTS
    assert means["got"].tolist() == [size * tries for size, tries, _ in POINTS]
    parts = ["grid+lossy"] * 2 + ["grid"] * 4 + ["lossy"] * 2 + ["control"]
    assert means["part"].tolist() == parts
    for table in (results.runs, results.to_frame()):
        assert sorted(table.iloc[:, -1]) == sorted(3 * parts)
    assert means.index[0] == "grid_size-1_tries-1"
    assert "area" not in results.answer


def test_same_points_give_the_same_claims_as_a_study_a_table_and_a_result_file():
    pd.DataFrame(POINTS, columns=["size", "tries", "loss"]).to_csv("points.csv", index=False)
    ran(*MODEL, "design=table", "design.path=points.csv", "outcomes.used=memory", name="table")
    runs = quorumlab.load("table").to_frame()
    runs[["size", "tries", "loss", "seed", "used"]].to_csv("runs.csv", index=False)
    of_file = claims("runs.csv", "--point", "size,tries,loss", "--seed", "seed")
    assert claims("both") == claims("table") == of_file
    assert any(clause.startswith("rises with size") for clause in of_file)


def test_curve_of_a_factor_has_only_its_own_lines():
    chart = quorumlab.load("both").plot(x="size", y="used")
    chart.save("size.svg")
    drawn = re.findall(
        r'aria-label="size, log scale: (\d+); used: ([\d.]+);', Path("size.svg").read_text()
    )
    # The control has another number of tries, so the grid's tries are not averaged beside it.
    expected = {(size, 10 * size + tries) for size in (1, 2, 3) for tries in (1, 2)} | {(60, 600)}
    assert {(int(size), round(float(mean), 1)) for size, mean in drawn} == expected


def test_part_can_be_added_to_a_finished_experiment():
    grid = "+points.grid=['parameters.size=1,2']"
    ran(*MODEL, grid, name="grown")
    more = ran(*MODEL, grid, "+points.more=['parameters.size=2,7']", name="grown")
    assert "9 of 9 runs finished (6 reused)" in more.said
    assert quorumlab.load("grown").means["part"].to_dict() == {
        "grid_size-1": "grid",
        "grid_size-2": "grid+more",
        "more_size-7": "more",
    }


def test_part_may_have_a_design_and_be_the_baseline():
    design = "+points.map=['design=grid','design.factors={parameters.size: [4,5]}']"
    config, points = composed("+points.plain=[]", design, "comparison.baseline=map")
    assert [(point.label, point.parts) for point in points] == [
        ("plain", ("plain",)),
        ("map_size-4", ("map",)),
        ("map_size-5", ("map",)),
    ]
    assert (config.comparison.baseline, config.design.kind) == ("map_size-4", "none")


def test_python_takes_a_list_of_grids_and_a_data_frame_with_empty_cells():
    options = {"model": "link.py:link", "replicates": 1, "quiet": True}
    grids = [{"size": [1, 2]}, {"tries": [1, 3]}, {}]
    means = quorumlab.run(*SETTINGS, parameters=grids, **options).means
    assert means[["size", "tries", "part"]].to_numpy().tolist() == [
        [1, 1, "part1+part2+part3"],
        [2, 1, "part1"],
        [1, 3, "part2"],
    ]
    table = pd.DataFrame([{}, {"size": 2}, {"tries": 3}])
    means = quorumlab.run(*SETTINGS, parameters=table, **options).means
    assert repr(means[["size", "tries"]].to_numpy().tolist()) == "[[1, 1], [2, 1], [1, 3]]"


def test_slice_is_the_same_in_load_compare_and_a_study():
    sliced = quorumlab.load("both", where={"loss": 0.5, "tries": [1, 2]})
    assert sliced.means["used"].round().tolist() == [9, 8]
    assert len(sliced.runs) == len(sliced.to_frame()) == 6
    heading, first, *_ = sliced.answer.splitlines()
    assert heading.endswith("where loss is 0.5 and tries is 1 or 2")
    assert first.startswith("tries 2 is better in used")
    assert first in call("compare", "both", "--where", "loss=0.50", columns=400).out
    ran(*MODEL, "+study=both", "comparison.where.loss=0.5", name="sliced")
    own = quorumlab.load("sliced")
    assert first in own.answer
    assert len(own.means) == len(POINTS)
    assert "gone" not in call("compare", "sliced", "--against", "both", "--where", "size=2").out


def test_parts_with_different_formulas_are_no_one_curve():
    study = """
        # @package _global_
        parameters: {area: "${calc:2 * ${parameters.size}}"}
        points:
          lean: ["parameters.size=1,2,3", "parameters.tries=${calc:0 * ${parameters.size}}"]
          rich: ["parameters.size=4,5,6", "parameters.tries=${calc:-15 * ${parameters.size}}"]
    """
    write({"conf/study/two.yaml": study})
    ran(*MODEL, "+study=two", "outcomes.used=memory", name="two")
    said = quorumlab.load("two").answer
    assert "rises with size where tries is 0 * size" in said
    assert "falls with size where tries is -15 * size" in said


def test_best_point_is_that_of_the_slice():
    best = quorumlab.load("both", where={"part": "grid"}).best("used")
    assert (len(best), best["label"][0]) == (6, "grid_size-1_tries-1")


def test_slice_of_another_programs_table():
    rows = [
        (a, b, s, a * (1 - 2 * b) + s / 99 * a) for a in (1, 2, 3) for b in (0, 1) for s in range(4)
    ]
    pd.DataFrame(rows, columns=["a", "b", "seed", "y"]).to_csv("other.csv", index=False)
    assert claims("other.csv", "--point", "a,b", "--where", "b=1") == ["falls with a"]


@pytest.mark.parametrize(
    ("where", "message"),
    [
        ({"los": 0.5}, r"did you mean loss\?"),
        ({"loss": 0.4}, r"did you mean 0\.5\?"),
        ({"part": "gird"}, r"did you mean grid\?"),
        ({"loss": 0.5, "size": 3}, "no point is in the slice"),
    ],
)
def test_wrong_slice_is_refused_and_in_a_study_before_the_runs(where, message):
    with pytest.raises(ConfigurationError, match=message):
        quorumlab.load("both", where=where)
    word = "comparison.where=" + json.dumps(where).replace('"', "")
    done = attempt(*MODEL, "+study=both", word, "experiment.name=never")
    assert re.search(f"comparison.where: .*{message}", done.err)
    assert "never" not in quorumlab.experiments()["name"].tolist()


def test_pasted_arithmetic_is_refused_and_its_advice_works():
    words = ("parameters.loss=0.25", "parameters.area=1-${parameters.loss}")
    with pytest.raises(ConfigurationError, match=r"gives the string '1-0\.25'") as error:
        composed(*words)
    config, _ = composed(words[0], "parameters.area=" + str(error.value).partition("Write ")[2])
    assert config.parameters["area"] == 0.75


def test_formula_in_a_file_says_that_it_needs_quotes():
    study = "# @package _global_\nparameters:\n  size: 9\n  area: ${calc:sqrt(${.size})}\n"
    write({"conf/study/root.yaml": study})
    with pytest.raises(
        ConfigurationError, match=r"area: \S+ cannot be read.* needs quotes, as in \$\{calc:'sqrt"
    ):
        composed("+study=root")
    write({"conf/study/root.yaml": study.replace("sqrt(${.size})", "'sqrt(${.size})'")})
    assert composed("+study=root")[0].parameters["area"] == 3


def test_sweep_over_steps_says_why_it_is_refused():
    done = attempt("-m", "simulation.steps=10,20", "--dry-run")
    assert "simulation.steps cannot be a factor" in done.err
