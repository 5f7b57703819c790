"""A study's figures and the command `plot`, from a model to their files."""

import re
import subprocess
import sys
from html import unescape
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from mlflow import MlflowClient

import quorumlab
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt, ran, shared_project, write

FILES = {
    "town.py": """
        def town(beta=1, size=10, seed=0):
            return {"ill": [beta * size * day for day in range(4)], "end": "ab"[beta % 2]}
    """,
    "conf/study/town.yaml": """
        # @package _global_
        points:
          grid: ["parameters.beta=1,2,3", "parameters.size=10,20"]
        figures:
          peaks: {x: beta, y: max(ill), color: size}
          course: {x: step, y: ill, color: beta, where: {size: 10}}
    """,
}
STUDY = ("--model", "town.py:town", "+study=town", "check_seed=false")


@pytest.fixture(scope="module", autouse=True)
def _project(tmp_path_factory):
    with shared_project(tmp_path_factory, FILES):
        ran(*STUDY, "output.plots=true", "output.tables=true", name="town")
        yield


def pictures(name):
    return {file.stem for file in Path("workspace/experiments", name, "plots").glob("*.png")}


def test_study_draws_its_figures_and_no_others():
    assert pictures("town") == {"peaks", "course"}
    results = quorumlab.load("town")
    peaks = pd.read_csv(results.folder / "plots/peaks.csv")
    assert peaks["value"].tolist() == (3 * peaks["beta"] * peaks["size"]).tolist()
    assert len(pd.read_csv(results.folder / "plots/course.csv")) == 3 * 4
    assert results.plot("course").data.groupby("step")["mean"].max().tolist() == [0, 30, 60, 90]
    assert "Where size is 10" in (results.folder / "report.html").read_text()
    assert results.plot(x="beta", y="end").data.query("entry == 'a'")["share"].tolist() == [0, 1, 0]


def test_wrong_factor_is_refused_before_the_runs():
    done = attempt(*STUDY, "figures.peaks.color=sise", "experiment.name=never")
    assert "figures.peaks: no factor 'sise': did you mean size?" in done.err
    assert "never" not in quorumlab.experiments()["name"].tolist()


@pytest.mark.nightly
def test_changed_figure_simulates_nothing_and_a_wrong_result_costs_no_other_figure():
    more = ("figures.more={x: size, y: min(ill)}", "figures.peaks.y=il", "output.plots=true")
    done = ran(*STUDY, *more, name="changed")
    assert "(12 reused)" in done.said
    assert "figures.peaks: no metric 'il'" in done.said
    assert pictures("changed") == {"course", "more"}


def published_files(name):
    """Return the files in the one MLflow run of a whole experiment."""
    client = MlflowClient(f"sqlite:///{Path('workspace/mlflow.db').absolute()}")
    groups = [group.experiment_id for group in client.search_experiments()]
    wanted = f"tags.`quorumlab.experiment` = '{name}' and tags.`quorumlab.kind` = 'experiment'"
    (run,) = client.search_runs(groups, wanted)
    return {file.path for file in client.list_artifacts(run.info.run_id, "plots")}


def test_figure_that_is_no_longer_drawn_leaves_the_folder_and_mlflow_but_users_files_stay():
    study = *STUDY, "tracking=mlflow_local", "output.tables=true"
    plots = Path("workspace/experiments/gone/plots")
    ran(*study, "output.plots=true", "figures.old={x: size, y: max(ill)}", name="gone")
    (plots / "old.svg").write_text("edited")
    numbers = (plots / "old.csv").read_bytes()
    ran(*study, "output.plots=true", name="gone")
    drawn = {f"{n}.{kind}" for n in ("peaks", "course") for kind in ("png", "svg", "pdf", "csv")}
    assert {file.name for file in plots.iterdir()} == {*drawn, "old.svg"}
    assert published_files("gone") == {f"plots/{name}" for name in (*drawn, "old.svg")}

    assert call("plot", "gone", "--x=size", "--y=max(ill)", "-o", str(plots / "old.csv")).code == 0
    assert (plots / "old.csv").read_bytes() == numbers
    done = ran(*study, "output.plots=false", name="gone")
    assert {file.name for file in plots.iterdir()} == {"old.csv", "old.svg"}
    assert published_files("gone") == {"plots/old.csv", "plots/old.svg"}
    assert ".png" not in done.said
    assert not (plots.parent / "paper/captions.tex").exists()
    assert "<img" not in (plots.parent / "report.html").read_text()


def test_report_says_why_a_figure_is_missing():
    ran(*STUDY, "output.plots=true", "output.tables=true", "figures.peaks.y=il", name="missing")
    page = unescape(Path("workspace/experiments/missing/report.html").read_text())
    left_out = page.partition("Left out</summary>")[2].partition("</details>")[0]
    assert "figures.peaks: no metric 'il'" in left_out
    assert "Nothing" not in left_out


ROWS = """
    def retry(load=1, seed=0):
        return [{"tries": n, "lost": load + n / 10 + seed % 7 / 100} for n in (1, 2, 3)]
"""


def test_report_of_rows_counts_runs_and_keeps_the_intervals_of_thresholds_apart():
    write({"retry.py": ROWS})
    fields = "x: load, y: lost"
    study = f"thresholds.half={{{fields}, level: 2.5}}", f"figures.f={{{fields}, color: tries}}"
    sweep = "-m", "--model", "retry.py:retry", "parameters.load=1,2,3,4", "within=[tries]"
    shown = "output.tables=true", "output.plots=true", "experiment.replicates=5"
    ran(*sweep, *study, *shown, "check_seed=false", name="rows")
    results = quorumlab.load("rows")
    page = " ".join((results.folder / "report.html").read_text().split())
    assert ": 20 runs, each with 3 values of tries</p>" in page
    figure = results.figure("f")
    figure.draw_without_rendering()
    bars = [line for line in figure.axes[0].lines if line.get_marker() == "|"]
    assert [bar.get_xydata().tolist() for bar in bars] == [[[2, 2.5], [3, 2.5]]] * 3
    pixels = sorted(bar.get_transform().transform(bar.get_xydata())[0, 1] for bar in bars)
    cap = bars[0].get_markersize() * figure.dpi / 72
    assert min(np.diff(pixels)) > cap


def test_default_figures_are_descriptions_that_can_be_pasted_into_the_study():
    sweep = "-m", *STUDY[:2], STUDY[3], "parameters.beta=1,3,5", "parameters.size=10,20"
    settings = "output.plots=main", "output.tables=true", "outcomes.peak=max(ill)"
    said = ran(*sweep, *settings, name="main").said
    folder = Path("workspace/experiments/main")
    assert pictures("main") == {"outcomes", "by_position"}
    assert "outcomes.png" in said
    peaks = pd.read_csv(folder / "plots/outcomes.csv")
    assert sorted(peaks["value"]) == sorted(3 * b * size for b in (1, 3, 5) for size in (10, 20))
    (block,) = re.findall(r"(?s)<pre[^>]*><code>(.*?)</code>", (folder / "report.html").read_text())
    assert unescape(block).splitlines() == [
        "figures:",
        "  outcomes: {x: beta, y: peak, color: size}",
        "  by_position: {x: step, y: ill, color: beta, facet: size, titles: {step: position in the series}}",
    ]
    assert quorumlab.load("main").figure("outcomes", titles={"y": "Y"}).axes[0].get_ylabel() == "Y"
    before = (folder / "plots/by_position.csv").read_text()

    pasted = "\n".join(line for line in unescape(block).splitlines() if "outcomes" not in line)
    Path("conf/study/pasted.yaml").write_text(f"# @package _global_\n{pasted}")
    ran(*sweep, *settings, "+study=pasted", name="main")
    assert pictures("main") == {"by_position"}
    assert (folder / "plots/by_position.csv").read_text() == before
    assert "paste this" not in (folder / "report.html").read_text()


@pytest.mark.nightly
def test_reproduce_draws_the_figures_again(tmp_path):
    assert call("archive", "town", str(tmp_path / "town.zip")).code == 0
    done = call("reproduce", str(tmp_path / "town.zip"), str(tmp_path / "copy"), "--yes")
    assert done.code == 0, done
    drawn = {file.stem for file in (tmp_path / "copy/redrawn/town").glob("*.png")}
    assert drawn == {"peaks", "course"}


def test_command_writes_the_format_of_the_suffix_and_replaces_no_file_unasked():
    starts = {"png": b"\x89PNG", "svg": b"<svg", "pdf": b"%PDF", "html": b"<!doctype"}
    starts["csv"] = "\ufeffbeta,outcome,value,low,high,runs\n1,max(ill),45.0,,,".encode()
    for suffix, start in starts.items():
        done = call("plot", "town", "--x", "beta", "--y", "max(ill)", "-o", f"a.{suffix}")
        assert Path(f"a.{suffix}").read_bytes().startswith(start), done
    assert "end the name with one of" in call("plot", "town", "-o", "a.jpg").err
    Path("plot.png").write_text("mine")
    assert "plot-2.png" in call("plot", "town").out
    assert Path("plot.png").read_text() == "mine"


def test_command_draws_another_programs_table():
    rows = [(a, b, seed, a * b + seed, 2) for a in (1, 2) for b in (3, 4) for seed in (0, 1)]
    pd.DataFrame(rows, columns=["a", "b", "seed", "hits", "tries"]).to_csv("t.csv", index=False)
    words = ("--point", "a,b", "--x", "a", "--y", "hits / tries", "--where", "b=4", "-o", "t.html")
    assert call("plot", "t.csv", *words).code == 0
    assert '"mean":4.25' in Path("t.html").read_text()


@pytest.mark.parametrize(
    ("columns", "words"),
    [
        (["birth-rate", "rule", "seed"], ["--color", "rule"]),
        (["birth-rate", "rule", "seed"], ["--facet", "rule"]),
        (["birth-rate", "rule", "seed"], ["--color", "rule", "--point", "rule"]),
        (["birth-rate", "rule"], ["--color", "rule"]),
    ],
)
def test_columns_that_a_figure_names_are_settings(columns, words):
    levels = {"birth-rate": [1, 2, 3, 4, 5], "rule": [10, 20], "seed": [0, 1]}
    table = pd.MultiIndex.from_product([levels[name] for name in columns], names=columns).to_frame()
    table["herd-size"] = table["birth-rate"] * table["rule"] + table.get("seed", 0)
    table.to_csv("herd.csv", index=False)
    done = call("plot", "herd.csv", "--x", "birth-rate", "--y", "herd-size", *words, "-o", "f.csv")
    assert done.code == 0, done
    found = pd.read_csv("f.csv")
    expected = found["birth-rate"] * found["rule"] + 0.5 * ("seed" in columns)
    assert (len(found), found["value"].tolist()) == (10, expected.tolist())


def test_result_of_a_table_can_be_on_the_horizontal_axis():
    rows = [
        (rule, seed, k + seed / 7, 2 * k) for k, rule in enumerate("abc") for seed in (0, 7, 14)
    ]
    pd.DataFrame(rows, columns=["rule", "seed", "use", "wait"]).to_csv("u.csv", index=False)
    assert call("plot", "u.csv", "--x", "use", "--y", "wait", "-o", "f.csv").code == 0
    assert pd.read_csv("f.csv")[["x", "value"]].to_numpy().tolist() == [[1, 0], [2, 2], [3, 4]]


def test_tables_need_no_library_for_drawing():
    code = "import sys, quorumlab.sim_core.figures.tables.tabulate; print('altair' in sys.modules)"
    assert subprocess.check_output([sys.executable, "-c", code], text=True).strip() == "False"


@pytest.mark.parametrize(
    "columns", [["rate", "seed", "winner", "size"], ["rate", "winner", "size"]]
)
def test_string_among_the_results_of_a_table_gets_no_weight_of_its_own(columns):
    rows = [(r, s, "ab"[s < r], 100 * (s < r)) for r in (2, 5, 8) for s in range(10)]
    table = pd.DataFrame(rows, columns=["rate", "seed", "winner", "size"])
    table[columns].to_csv("w.csv", index=False)
    done = call("plot", "w.csv", "--x", "rate", "--y", "size", "-o", "f.csv")
    assert done.code == 0, done
    assert pd.read_csv("f.csv")["value"].tolist() == [20, 50, 80]


def test_steps_of_a_table_are_drawn_only_if_no_run_ends_early():
    rows = [(seed, step, min(step, 3 + 9 * seed)) for seed in (0, 1) for step in range(8)]
    table = pd.DataFrame(rows, columns=["seed", "Step", "burnt"])
    words = "plot", "s.csv", "--x", "Step", "--y", "burnt", "-o", "f.csv"
    table.query("seed == 1 or Step <= 3").to_csv("s.csv", index=False)
    assert "Repeat each run's last row" in call(*words).err
    table.to_csv("s.csv", index=False)
    assert call(*words).code == 0
    assert pd.read_csv("f.csv")["value"].tolist() == table.groupby("Step")["burnt"].mean().tolist()
