"""Reports and plots of an experiment are made whatever its points are called, and trust no name."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from functools import cache
from html import unescape
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import numpy as np
import pandas as pd
import pytest
from PIL import Image
from pypdf import PdfReader

from quorumlab.sim_core.answers.charts.gallery import Gallery, render, resource_curves
from quorumlab.sim_core.answers.of_points import findings_of_points
from quorumlab.sim_core.figures.charts.browser import vega_script
from quorumlab.sim_core.figures.charts.theme import render_chart
from quorumlab.sim_core.inference.question import Question
from quorumlab.sim_core.inference.report import compare
from quorumlab.sim_core.results.records.record import RunRecord
from quorumlab.tasks.report.origin import Origin
from quorumlab.tasks.report.page import ReportData, write_report
from quorumlab.tasks.report.templates import FOLDER
from tests.support.statistics.run_records import NETWORK

HOSTILE = "<script>alert(1)</script>&\"'\n$\\frac{\x00"
GRID = {f"{a}{b}": {"a": a, "b": b} for a in range(3) for b in "xy"}
DESIGN = {f"p{i}": {"x": i, "y": i % 7, "z": (i * 31) % 11} for i in range(9)}
N_STEPS = 20


def make_records(points: Mapping[str, Mapping[str, Any]]) -> list[RunRecord]:
    """Return three runs of each point, whose F1 differs from point to point."""
    noise = np.random.default_rng(1).normal(0, 0.005, (len(points), 3))
    return [
        RunRecord(
            run_id=f"{index}-{replicate}",
            point_index=index,
            label=label,
            point=dict(point),
            replicate=replicate,
            seed=1,
            state="finished",
            steps=N_STEPS,
            horizon=N_STEPS,
            metrics={
                "f1": 0.9 - 0.1 * (index % 5) + noise[index, replicate],
                "precision": None,
                "true_confirmations": 1.0,
                "false_confirmations": 1.0,
            },
            config=dict(point),
            meanings=NETWORK,
        )
        for index, (label, point) in enumerate(points.items())
        for replicate in range(3)
    ]


def make_steps(records: Sequence[RunRecord]) -> list[pd.DataFrame]:
    columns = dict.fromkeys(
        ("honest_tp", "honest_fn", "true_confirmations", "false_confirmations"), 1
    )
    frames = [
        pd.DataFrame({"run_id": r.run_id, "label": r.label, "step": np.arange(N_STEPS), "f1": r.metrics["f1"], **columns})
        for r in records
    ]  # fmt: skip
    return [pd.concat(frames, ignore_index=True)]


def make_subject(points: Mapping[str, Mapping[str, Any]], title: str = "mine") -> ReportData:
    records = make_records(points)
    environment = {"python": "3.11.0", "git_commit": "0123", "packages": {}}
    origin = Origin(title, 1, ("f" * 64,), len(records), len(records), environment)
    report = compare(records, list(points), Question())
    return ReportData(
        title, [origin], list(points), records, findings_of_points(list(points), records, report)
    )


def pictures_of(subject: ReportData) -> Gallery:
    return render(subject.findings.charts(make_steps))


@cache
def pictures_of_grid() -> Gallery:
    return pictures_of(make_subject(GRID))


@pytest.mark.parametrize(
    ("points", "names"),
    [
        (GRID, {"intervals", "effects_f1", "map_f1", "over_f1"}),
        (DESIGN, {"intervals", "effects_f1", "factors_f1"}),
    ],
)
def test_each_kind_of_experiment_has_its_charts(
    tmp_path: Path, points: Mapping[str, Mapping[str, Any]], names: set[str]
) -> None:
    curves = {"curve_f1", "curve_true_confirmations", "curve_false_confirmations"}
    pictures = pictures_of_grid() if points is GRID else pictures_of(make_subject(points))
    found = [picture for part in pictures.values() for picture in part]
    assert {picture.name for picture in found} == names | curves | (
        {"ranking"} if len(points) > 2 else set()
    )
    for picture in found:
        vector, bitmap, printed = picture.save(tmp_path, "experiment é")
        title = f"{picture.name}: experiment é"
        assert PdfReader(printed, strict=True).metadata.title == title
        assert Image.open(bitmap).text["Title"] == title
        assert len(list(ElementTree.parse(vector).iter())) > 50
        assert bitmap.read_bytes().startswith(b"\x89PNG")


def test_charts_of_the_same_data_are_the_same_files() -> None:
    first, second = pictures_of_grid(), pictures_of(make_subject(GRID))
    assert first == second


def test_long_curves_are_thinned_out() -> None:
    history = pd.DataFrame({"seconds": np.arange(20_000.0)})
    columns = ("process_tree_cpu_percentage", "other_programs_cpu_percentage",
               "driver_rss_megabytes", "workers_rss_megabytes")  # fmt: skip
    picture = render_chart(
        "resources", resource_curves(history.assign(**dict.fromkeys(columns, 1.0)))
    )
    assert len(picture.svg) < 100_000


def test_one_replicate_has_charts_without_intervals() -> None:
    records = [record for record in make_records(GRID) if record.replicate == 0]
    report = compare(records, list(GRID), Question())
    found = render(findings_of_points(list(GRID), records, report).charts(make_steps))
    assert len(found) == 5


def test_report_has_its_findings_and_charts(tmp_path: Path) -> None:
    subject = make_subject(GRID)
    page = tmp_path / "report.html"
    write_report(subject, pictures_of_grid(), page)
    text = page.read_text("utf-8")
    # By `make_records`, F1 is 0.9 at the baseline 0x, and 0.5 at 2x.
    sentence = re.search(r"2x is worse[^<]*", unescape(text))
    assert sentence is not None
    numbers = [float(number) for number in re.findall(r"-?0\.\d+", sentence[0])]
    assert numbers[:3] == pytest.approx([0.5, 0.9, -0.4], abs=0.015)
    assert "2y is worse" not in text  # its F1 is the baseline's
    described = re.findall(r'<figure>.*?aria-label="([^"]*)"', text, re.DOTALL)
    assert "F1 score: mean with 95 % interval; runs per point: 3" in described


def test_report_runs_only_its_own_scripts_and_loads_nothing(tmp_path: Path) -> None:
    points = {
        f"{HOSTILE}{a}{b}": {HOSTILE: a, "b": f"{HOSTILE}{b}"} for a in range(3) for b in "xy"
    }
    subject = make_subject(points, HOSTILE)
    pictures = pictures_of(subject)
    page = tmp_path / "report.html"
    write_report(subject, pictures, page)
    text = page.read_text("utf-8")
    assert "&lt;script&gt;alert(1)" in text
    assert "default-src 'none'; img-src data:; style-src 'sha256-" in unescape(text)
    files = [picture.save(tmp_path)[0] for part in pictures.values() for picture in part]
    for file in (page, *files):
        text = re.sub(
            '<script id="views" type="application/json">[^<]*</script>', "", file.read_text("utf-8")
        )
        own = [
            (FOLDER / f"{name}.js").read_text("utf-8")
            for name in ("embed", "explorer", "place", "sorting")
        ]
        for script in (vega_script(), *own):
            text = text.replace(f"<script>{script}</script>", "")
        assert not re.search(r"<(script|link|img|iframe|object|a|use)\b|\son\w+=|@import", text)
        allowed = {"http://www.w3.org/2000/svg", "http://www.w3.org/1999/xlink"}
        assert set(re.findall(r"https?://[^\s\"'<]+", text)) <= allowed
