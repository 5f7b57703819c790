"""The tables of the report and the paper have the study's titles, and all others keep the names."""

from quorumlab.sim_core.answers.names import PLAIN
from quorumlab.sim_core.answers.of_points import findings_of_points
from quorumlab.sim_core.results.record import PointOrigin
from quorumlab.sim_core.settings.metrics.meanings import Meanings, Metric
from quorumlab.tasks.report.page import ReportData, report_page
from quorumlab.tasks.report.paper import write_paper
from tests.support.statistics.run_records import with_changes
from tests.support.statistics.sweeps import grid, labels_of, report_of, runs_of

POINTS = grid(rule=["fifo", "lifo"], load=[1, 2])


def subject_of(meanings, label=None, part_of=None):
    runs = runs_of(lambda k, rule, load: load + (rule == "lifo") + k * load / 100, POINTS, 3)
    runs = with_changes(
        runs,
        meanings=meanings,
        label=lambda run: label(run.point.index) if label else run.label,
        origin=lambda run: PointOrigin((part_of(run.point.index),) if part_of else ()),
    )
    report = report_of(runs, with_verdicts=True, metrics=("y:lower",))
    found = findings_of_points(labels_of(runs), runs, report)
    return ReportData("e", [], labels_of(runs), runs, found)


def first_column(subject):
    return subject.tables[0].columns[0].cells


def test_tables_show_titles_as_text(tmp_path):
    titles = {"y": r"Wait $\tau$ <b>", "load": "Load, $5 {}", "rule=fifo": r"First \in"}
    subject = subject_of(Meanings(titles=titles))
    tables = {table.title: table for table in subject.tables}
    assert subject.tables[0].heads == ["point", "Wait τ <b>"]
    assert first_column(subject)[1:3] == [r"First \in, Load, $5 {} 2", "rule lifo, Load, $5 {} 1"]
    effects = tables["Effects of the factors"]
    assert effects.columns[1].cells[:2] == ["Load, $5 {}", "rule"]
    assert "Ranking by Wait τ <b>" in tables
    page = report_page(subject, [])
    assert '<th scope="col">Wait τ &lt;b&gt;</th>' in page
    assert '<th scope="col">Load, $5 {}</th>' in page  # among the settings of each point
    write_paper(subject, "", tmp_path)
    assert r"Wait $\tau$ $<$b$>$" in (tmp_path / "tables.tex").read_text()
    assert subject.findings.tables(PLAIN)[0].heads == ["point", "y"]


def test_named_points_and_parts_have_titles():
    named = subject_of(Meanings(titles={"a": "Usual"}), label="abcd".__getitem__)
    assert first_column(named) == ["Usual", "b", "c", "d"]
    labels = ["grid_1", "grid_2", "grid_3", "control"]
    meanings = Meanings(titles={"grid": "Treated", "part=control": "None"})
    parts = subject_of(meanings, labels.__getitem__, lambda k: labels[k].partition("_")[0])
    assert first_column(parts) == ["Treated, 1", "Treated, 2", "Treated, 3", "None"]


def test_only_the_users_descriptions_of_metrics_are_titles():
    declared = {"y": Metric(title="Wait", unit="min")}
    of_model = subject_of(Meanings(declared))
    assert of_model.tables[0].heads == ["point", "y (min)"]
    assert first_column(of_model)[0] == "rule fifo, load 1"
    of_user = subject_of(Meanings(declared, is_described_by_user=True))
    assert of_user.tables[0].heads == ["point", "Wait (min)"]
