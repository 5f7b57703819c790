"""Gather what the report of an experiment shows: its words, tables and charts."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from quorumlab.sim_core.analysis.comparison.formatting import plain
from quorumlab.sim_core.analysis.frames import StepsOf
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.design import SampledDesign
from quorumlab.sim_core.methods.calibration.findings import HEADS, Calibration
from quorumlab.tasks.outcome import Outcome
from quorumlab.tasks.report.answers import shown_by
from quorumlab.tasks.report.methods import methods_of
from quorumlab.tasks.report.origin import Origin
from quorumlab.tasks.report.page import MAX_ROWS, ReportData, ReportTable, Row

if TYPE_CHECKING:  # they are slow to import
    from quorumlab.sim_core.charts.gallery import Section
    from quorumlab.sim_core.methods.sensitivity.stored import Sensitivity


def subject_of(
    outcome: Outcome, config: ExperimentConfig, origin: Origin, steps_of: StepsOf
) -> ReportData:
    """Return the content of an experiment's report."""
    findings, fit, tables = outcome.findings, outcome.calibration, None
    if fit is not None:
        tables = list(_calibration_tables(fit))
    elif outcome.sensitivity is not None:
        tables = list(_sensitivity_tables(outcome.sensitivity))
    return ReportData(
        outcome.name,
        [origin],
        findings.labels,
        findings.records,
        outcome.comparison,
        steps_of,
        intervals=findings.points,
        notes=[f"{fit.source}: {fit.reading}."] if fit else [],
        answer=outcome.answer,
        warnings=fit.warnings if fit else (),
        own_tables=tables,
        methods=methods_of(outcome, config, origin),
    )


def _calibration_tables(fit: Calibration) -> Iterator[ReportTable]:
    cells = [each.cells for each in fit.estimates]
    yield ReportTable("Fitted parameters", HEADS, [Row(name, rest) for name, *rest in cells])
    rows = [
        Row(
            each.metric,
            [
                "" if each.time is None else f"{each.time:g}",
                f"{each.observed:,.6g}",
                plain(each.p50),
                f"{plain(each.p2_5)} to {plain(each.p97_5)}",
            ],
        )
        for each in fit.predictions[:MAX_ROWS]
    ]
    few = f"the first {MAX_ROWS}; see calibration.json for all" * (len(rows) < len(fit.predictions))
    heads = ("metric", fit.time, "observed", "predicted median", "95 % band")
    yield ReportTable("Data and predictions", heads, rows, few)


def _sensitivity_tables(found: Sensitivity) -> Iterator[ReportTable]:
    from quorumlab.sim_core.methods.sensitivity.stored import HEADINGS, by_importance, cells_of

    for metric, (_, factors) in found.metrics.items():
        figures = by_importance(factors)
        rows = [Row(key.removeprefix("parameters."), cells_of(own)) for key, own in figures]
        heads = ["factor", *(HEADINGS[field] for field in figures[0][1])]
        yield ReportTable(f"Sensitivity of {metric}, with 95 % intervals", heads, rows)


def sections_of(
    outcome: Outcome, config: ExperimentConfig, subject: ReportData
) -> Iterator[Section]:
    """Yield the charts that suit an experiment. The first one stands beside its answer."""
    from quorumlab.sim_core.charts import gallery

    if config.calibrate.is_set:  # means over its runs would say nothing
        from quorumlab.sim_core.methods.calibration.charts import calibration_sections

        yield from calibration_sections(outcome.calibration) if outcome.calibration else ()
        return
    if outcome.sensitivity is not None:
        from quorumlab.sim_core.methods.sensitivity.charts import sensitivity_sections

        yield from sensitivity_sections(outcome.sensitivity, outcome.findings.meanings)
    if outcome.optimisation is not None:
        from quorumlab.sim_core.methods.search.charts import optimisation

        yield "Optimisation", {"optimisation": optimisation(outcome.optimisation)}
    if isinstance(config.design, SampledDesign) and subject.report is None:
        metrics = shown_by(outcome.findings, config)
        yield from gallery.design_sections(subject.points, subject.records, metrics)
    else:
        yield from gallery.sections(
            subject.points, subject.records, subject.report, subject.steps_of, config.output.time
        )
