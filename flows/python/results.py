"""The results of an experiment in Python."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorumlab.flows.python.result_charts import ResultCharts
from quorumlab.flows.python.run_data import RunData
from quorumlab.sim_core.analysis.bands import LEVELS
from quorumlab.sim_core.analysis.comparison.findings import Question, Report
from quorumlab.sim_core.analysis.comparison.sweeps.effect import FIELDS
from quorumlab.sim_core.analysis.comparison.sweeps.sentences import on_effect
from quorumlab.sim_core.analysis.comparison.verdicts import SmallestEffect
from quorumlab.sim_core.analysis.records import metric_names
from quorumlab.sim_core.analysis.results import ExperimentResults
from quorumlab.sim_core.analysis.series import expect_named, stored_series, with_expressions
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.design import ComparisonConfig
from quorumlab.sim_core.config.experiment import validated
from quorumlab.sim_core.config.figures import Figure
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.methods.calibration.findings import Calibration
from quorumlab.sim_core.methods.choice import for_reading, method_of, questions_of
from quorumlab.sim_core.methods.history import History
from quorumlab.sim_core.metrics.meanings import directed
from quorumlab.sim_core.runs.slices import Where, conditions_of
from quorumlab.sim_core.text.messages import expect_known, listed

if TYPE_CHECKING:
    import altair as alt
    import pandas as pd


@dataclass(frozen=True)
class Results(RunData, ResultCharts):
    """The answer and the tables of an experiment. A notebook shows the answer with its picture.

    Start with `to_frame()`, which has the runs, and `means`, which has the points.
    """

    name: str
    state: str
    """`finished`, `running`, `interrupted`, or `failed` if a run has no valid result."""
    folder: Path
    """Folder of its files: plots, report, Parquet tables."""
    config: ExperimentConfig = field(repr=False)
    runs: pd.DataFrame = field(repr=False)
    """A row per run: label, the point's values, replicate, state, ledger head, metrics."""
    steps: pd.DataFrame = field(repr=False)
    """A row per run and step. The last columns repeat the swept parameters under their plain names."""
    points: pd.DataFrame = field(repr=False)
    """A row per point and metric: n, mean, 95 % interval, standard deviation."""
    _results: ExperimentResults = field(repr=False)
    _conclude: Callable[[], Findings] = field(repr=False)
    """Analyses the runs at its first call, which a reader of tables never makes."""
    _history: History = field(repr=False)
    _of_the_call: Sequence[str] = field(default=(), repr=False)
    """Warnings about the call that has returned it, which `quiet` keeps off the screen."""

    @property
    def answer(self) -> str:
        """What the experiment has found: the question, then a line for each finding.

        Examples:
            >>> print(load("tills").answer)
            How do the results depend on tills?
            wait falls with tills ...
            tills-3 has the lowest mean wait ...
        """
        answer = self._conclude().answer
        return "\n".join([answer.heading, *answer.texts])

    @property
    def means(self) -> pd.DataFrame:
        """A row for each point, by its label: its parameters, and the mean of each metric.

        If a result has the name of a swept parameter, that parameter is `parameters.NAME`. The last
        columns have the outcomes that quorumlab has chosen for the answer, such as `max(ill)`.

        Examples:
            >>> load("tills").means.sort_values("wait")["tills"].tolist()
            [3, 2, 1]
        """
        from quorumlab.sim_core.analysis.plain_tables import means_frame

        has_answer = method_of(for_reading(self.config)).traits.is_sample
        return means_frame(self._results, self._conclude().outcomes if has_answer else None)

    @property
    def warnings(self) -> list[str]:
        """What speaks against trusting the results, and what the call has warned of."""
        return [*map(str, self._conclude().warnings), *self._of_the_call]

    @property
    def effects(self) -> pd.DataFrame:
        """Of a sweep: a row for each metric and each factor or pair of factors, with its shape and size.

        Examples:
            >>> load("tills").effects.query("metric == 'wait'")[["factors", "shape"]].values.tolist()
            [[['tills'], 'falls']]
        """
        import pandas as pd

        report = self._conclude().comparison
        effects = report.sweep.effects if report and report.sweep else []
        return pd.DataFrame([effect.to_json() for effect in effects], columns=list(FIELDS))

    def plot(
        self,
        name: str | None = None,
        *,
        metric: str | None = None,
        x: str | None = None,
        y: str | Sequence[str] | None = None,
        color: str | Sequence[str] | None = None,
        facet: str | Sequence[str] | None = None,
        where: Where | None = None,
        relative_to: Where | None = None,
        kind: str | None = None,
        log: str | Sequence[str] | None = None,
    ) -> alt.TopLevelMixin:
        """Return an Altair chart, which you can change, combine and save.

        Args:
            name: A metric, or a chart by the name of its file in `plots/`, such as `"intervals"`.
                By default the chart of the answer.
            metric: The same as `y`.
            x: A factor, `"step"` or another outcome. Factors without a role are averaged.
            y: An outcome, an expression, a series or a formula, or a list of them.
            color: The factors that give each curve its colour, or `"part"`. In a heat map, the rows.
            facet: The factor that makes panels, or two for their columns and rows.
            where: The values of the points to draw, such as `{"loss": 0.5}`.
            relative_to: The values of the control. Each run is divided by the control's run with
                the same seed.
            kind: `"line"`, `"heatmap"`, `"box"`, `"ecdf"` or `"shares"`. By default what suits the
                other arguments.
            log: The logarithmic axes: `"x"`, `"y"` or `"both"`.

        Raises:
            UserError: there is no such chart, metric or factor. The message lists those that there are.

        Examples:
            >>> chart = load("tills").plot("wait").properties(title="Three tills are enough")
            >>> chart.save("tills.svg")
            >>> load("tills").plot(x="tills", y="cost").save("cost.svg")
        """
        from quorumlab.flows.python.notebook.charts import for_caller

        fields = {"x": x, "color": color, "facet": facet, "kind": kind, "log": log}
        fields = {key: value for key, value in fields.items() if value}
        slices = {
            k: conditions_of(v)
            for k, v in {"where": where, "relative_to": relative_to}.items()
            if v
        }
        if not (metric or y or fields or slices):
            return for_caller(self._chart_called(name))
        given = (
            each if isinstance(each, str) else tuple(each) for each in (name, metric, y) if each
        )
        named = list(dict.fromkeys(given))
        if len(named) > 1:
            raise UserError(
                f"plot draws one metric or chart, but got {listed(list(map(str, named)))}. To put charts side by "
                "side, join them with |"
            )
        figure = validated(Figure, {**fields, **slices, "y": next(iter(named), None)})
        if not (fields or slices) and len(figure.y) == 1 and figure.y[0] in self._metrics():
            return for_caller(self._chart_of(figure.y[0]))
        return for_caller(self._drawn(figure))

    @property
    def trials(self) -> pd.DataFrame:
        """Of a search: a row for each trial, with its settings, its means, and whether it is the best."""
        import pandas as pd

        return pd.DataFrame(self._analysis("optimisation", "a search").rows()).set_index("label")

    @property
    def sensitivity(self) -> pd.DataFrame:
        """Of a Saltelli or Morris design: a row for each metric and factor, with 95 % intervals."""
        import pandas as pd

        kind = "a finished experiment with design=saltelli or design=morris"
        return pd.DataFrame(self._analysis("sensitivity", kind).rows())

    @property
    def posterior(self) -> pd.DataFrame:
        """Of a calibration: equally weighted draws, with a column for each key."""
        import pandas as pd

        return pd.DataFrame(self._fit().posterior)

    @property
    def estimates(self) -> pd.DataFrame:
        """Of a calibration: a row for each key, with mean, sd, median and 95 % interval."""
        import pandas as pd

        return pd.DataFrame(self._fit().estimates).set_index("key")

    @property
    def predictions(self) -> pd.DataFrame:
        """Of a calibration: a row for each observation, with percentiles of what fresh runs predict."""
        import pandas as pd

        return pd.DataFrame(self._fit().predictions)

    def _fit(self) -> Calibration:
        fit: Calibration = self._analysis("calibration", "a finished calibration")
        return fit

    def _analysis(self, name: str, kind: str) -> Any:
        found = self._conclude().analyses.get(name)
        if found is None:
            raise UserError(f"{self.name} is not {kind}")
        return found

    def compare(
        self,
        baseline: str | Results | None = None,
        *,
        against: Results | str | None = None,
        metrics: Sequence[str] = (),
        alpha: float | None = None,
        smallest_effect: float | None = None,
        group: str | None = None,
    ) -> pd.DataFrame:
        """Return a row per point and metric: difference from a baseline, interval, p, verdict.

        Args:
            baseline: Label of a point; by default the configuration's, or the first. Other
                results are taken as `against`.
            against: Earlier results of the same workspace, or their name. Each point is then compared
                with the same point there, and `attrs["sentence"]` has the answer in words.
            metrics: Metrics or expressions such as `"max(ill)"`; by default the configuration's,
                or the main ones.
            alpha: Family-wise error rate; by default the configuration's.
            smallest_effect: Smallest relevant difference, as a share of the baseline's mean.
            group: A column of a table. Metrics such as `"money.mean"` are then compared within
                each of its values.

        Raises:
            UserError: there is no such point or metric, or nothing to compare.

        Examples:
            >>> load("tills").compare("tills-2", metrics=["wait"])[["point", "verdict"]]
                 point verdict
            0  tills-1   worse
            1  tills-3  better
        """
        import pandas as pd

        if isinstance(baseline, Results) and against is None:
            against = baseline
            baseline = None
        if against is not None:
            from quorumlab.flows.python.compare_results import changes_frame

            if baseline is not None:
                raise UserError("against compares each point with its old self. Leave out baseline")
            return changes_frame(
                self.folder.parents[1],
                self._in_this_workspace(against) if isinstance(against, Results) else against,
                self._history.experiment,
                metrics=metrics,
                alpha=alpha,
                smallest_effect=smallest_effect,
                group=group,
                where=self.config.comparison.where,
            )
        assert not isinstance(baseline, Results)
        if group is not None:
            from quorumlab.sim_core.analysis.table_metrics import TableMetrics

            tables = TableMetrics(self.folder.parents[1], self._results.records)
            metrics = tables.by_group(metrics, group)
        report = self.report(
            baseline, metrics=metrics, alpha=alpha, smallest_effect=smallest_effect
        )
        return pd.DataFrame(report.rows())

    def _in_this_workspace(self, other: Results) -> Experiment:
        ours = self.folder.parents[1]
        theirs = other.folder.parents[1]
        if ours.resolve() != theirs.resolve():
            raise UserError(
                f"{self.name} is in the workspace {ours}, and {other.name} in {theirs}. "
                "To compare them, run both with the same workspace=..."
            )
        return other._history.experiment

    def best(self, metric: str, *, alpha: float | None = None) -> pd.DataFrame:
        """Return a row per point, best mean first. Column `can_be_best` marks the possible winners.

        `attrs["sentence"]` has the answer in words, and `attrs["effects"]` the effects of the factors.

        Args:
            metric: A metric or expression, with `:higher` or `:lower` unless the model declares it.
            alpha: Probability of ruling out the best point; by default 0.05.

        Raises:
            UserError: there is no such metric, it has no direction, or there are too few points.

        Examples:
            >>> load("tills").best("wait:lower").query("can_be_best")["label"].tolist()
            ['tills-3']
        """
        import pandas as pd

        report = self.report(metrics=[metric], alpha=alpha)
        rankings = report.rankings
        sweep = report.sweep
        if not rankings:
            raise UserError(
                f"no ranking by {metric}: it needs :higher or :lower, and results of three or "
                "more points. For two points, use compare()"
            )
        (ranking,) = rankings
        frame = pd.DataFrame(ranking.standings).assign(caution=ranking.caution or None)
        frame.attrs = {
            "sentence": ranking.sentence,
            "effects": [on_effect(sweep, e) for e in sweep.effects] if sweep else [],
        }
        return frame

    def report(
        self,
        baseline: str | None = None,
        *,
        metrics: Sequence[str] = (),
        alpha: float | None = None,
        smallest_effect: float | None = None,
        percentiles: Sequence[float] = (),
    ) -> Report:
        """Return the comparison as an object with its sentences. The arguments are those of `compare`.

        Examples:
            >>> load("tills").report(metrics=["wait"]).comparisons[0].sentence
            'tills-2 is better in wait: ...'
        """
        if isinstance(baseline, Results):
            raise UserError("report takes the label of a point. For two results, use compare")
        question = replace(Question.of(self.config), with_bands=False)
        if smallest_effect is not None:
            question = replace(question, smallest=SmallestEffect(smallest_effect))
        question = replace(
            question,
            baseline=baseline or question.baseline,
            metrics=question.metrics_for(metrics),
            alpha=alpha or question.alpha,
            tradeoff=None if metrics else question.tradeoff,
        )
        so_far = self._history
        if directed(metrics).keys() - metric_names(so_far.records):
            with opened(self.folder.parents[1]) as (_, ledger):
                so_far = so_far.with_records(with_expressions(ledger, so_far.records, metrics))
                expect_named(ledger, so_far.records, metrics)
        question = replace(question, percentiles=tuple(percentiles) or question.percentiles)
        report = questions_of(self.config).answer(so_far, question).comparison
        assert report is not None
        return report

    def percentiles(self, *levels: float, metrics: Sequence[str] = ()) -> pd.DataFrame:
        """Return a row per metric, point and percentile across runs, with its confidence interval.

        Args:
            levels: Numbers between 0 and 100; by default the median.
            metrics: Metrics or expressions; by default the configuration's, or the main ones.

        Raises:
            UserError: there is no such metric, or a level is out of range.

        Examples:
            >>> load("tills").percentiles(90, metrics=["wait"])["value"].is_monotonic_decreasing
            True
        """
        import pandas as pd

        asked = validated(ComparisonConfig, {"percentiles": levels or (50,)}).percentiles
        return pd.DataFrame(self.report(metrics=metrics, percentiles=asked).percentiles)

    def bands(self, series: str, baseline: str | None = None) -> pd.DataFrame:
        """Return a row per point and step: percentiles of the runs, and the difference from a baseline.

        `low` and `high` enclose the mean `difference` at all steps at once, with 95 % confidence.
        Beyond 1,000 steps, or fewer with over 5,000 runs, each run is first averaged over spans of
        steps, and `step` is the middle of a span.

        Raises:
            UserError: there is no such series or point.

        Examples:
            >>> end = load("tills").bands("queue").query("step == 119").set_index("label")
            >>> print(end.loc["tills-3", "high"] < 0)  # clearly shorter than with one till
            True
        """
        import pandas as pd

        from quorumlab.sim_core.analysis.stored_bands import read_bands

        settings = self.config.comparison
        labels = self._results.labels
        baseline = baseline or settings.baseline or labels[0]
        expect_known("point", [baseline], labels)
        runs = [record for record in self._results.records if record.state == "finished"]
        with opened(self.folder.parents[1]) as (_, ledger):
            expect_known("series", [series], list(stored_series(ledger, runs)))
            found = read_bands(
                ledger, runs, series, baseline, settings.alpha, self.config.output.time
            )
        if found is None:
            raise UserError(f"{series} has only one step. For its spread, use percentiles()")
        parts = []
        for label, values in found.percentiles.items():
            columns = {f"p{level:g}": row for level, row in zip(LEVELS, values, strict=True)}
            band = found.differences.get(label)
            if band:
                columns |= {"difference": band.mean, "low": band.low, "high": band.high}
            parts.append(pd.DataFrame({"label": label, "step": found.steps.astype(int), **columns}))
        return pd.concat(parts, ignore_index=True)
