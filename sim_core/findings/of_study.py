"""Put the figures that a study names in the place of the default charts."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from quorumlab.sim_core.analysis.frames import StepsOf
from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.figures import Figure
from quorumlab.sim_core.errors import ConfigurationError, UserError
from quorumlab.sim_core.findings.charts.sections import Chart, Section
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.runs.point_values import plain_name
from quorumlab.sim_core.runs.slices import Where, conditions_of
from quorumlab.sim_core.text.escaping import for_file

if TYPE_CHECKING:  # they are slow to import
    from quorumlab.sim_core.findings.figures.source import Source
    from quorumlab.sim_core.ledger.store import Ledger

FIGURES = "Figures"
"""The title of their section."""


class FiguresFailed(ConfigurationError):
    """Some figures of a study cannot be drawn. It is raised after the others have been yielded."""


def within(figure: Figure, where: Where) -> Figure:
    """Return a figure in a study's slice. For a factor that both name, the figure's own values hold."""
    own = conditions_of(figure.where)
    named = set(map(plain_name, own))
    others = {name: v for name, v in conditions_of(where).items() if plain_name(name) not in named}
    return figure.model_copy(update={"where": others | own})


def figures_of(config: ExperimentConfig) -> dict[str, Figure]:
    """Return the figures of a study, each in the study's slice."""
    return {n: within(each, config.comparison.where) for n, each in config.named_figures.items()}


def source_of(
    found: Findings,
    results: ExperimentResults,
    ledger: Ledger,
    config: ExperimentConfig,
    steps_of: StepsOf,
) -> Source:
    """Return what the figures of an experiment are drawn from: its runs with their outcomes."""
    from quorumlab.sim_core.findings.figures.source import Source  # slow

    sweep = found.comparison.sweep if found.comparison else None
    own = found.outcomes or results
    means = dict(zip(own.labels, own.points, strict=True))
    time = config.output.time
    return Source(own.records, sweep, ledger, steps_of, time, config.has_bands, means)


def with_figures(
    found: Findings, results: ExperimentResults, ledger: Ledger, config: ExperimentConfig
) -> Findings:
    """Return findings whose charts are the study's figures, if it names any."""
    figures = figures_of(config)
    if not figures:
        return found
    source = partial(source_of, found, results, ledger, config)
    files = [f"plots/{for_file(name, figures)}.png" for name in figures]
    return replace(
        found,
        charts=lambda steps_of: _charts(figures, source(steps_of)),
        main_files={**found.main_files, "plot": files[0]},
        figure_files=files,
    )


def _charts(figures: Mapping[str, Figure], source: Source) -> Iterator[Section]:
    from quorumlab.sim_core.findings.charts.of_table import draw  # slow

    charts: dict[str, Chart] = {}
    problems = []
    for name, figure in figures.items() if source.finished else ():
        try:
            charts[name] = draw(figure, source)
        except UserError as error:
            problems.append(f"figures.{name}: {error}")
    yield FIGURES, charts
    if problems:
        advice = "Correct it and run the command again, which simulates nothing"
        raise FiguresFailed("\n".join(problems), advice=advice)
