"""The `Report` of a comparison. `report.py` makes a report.

A report is data, and users get it as comparison.json. Outputs show the `Findings` of
`sim_core/answers`, which are made from the report.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import TYPE_CHECKING, Any

from quorumlab.sim_core.inference.column import Column
from quorumlab.sim_core.inference.comparison import Comparison, by_p_value
from quorumlab.sim_core.inference.descriptive.bands import Bands
from quorumlab.sim_core.inference.differences import (
    POWER,
)
from quorumlab.sim_core.inference.pairing import (
    LeftOut,
)
from quorumlab.sim_core.inference.ranking import Ranking
from quorumlab.sim_core.inference.sweeps.effect import Sweep
from quorumlab.sim_core.inference.uncertainty.ranges import Percentile, Spread
from quorumlab.sim_core.inference.verdicts import MIN_MEAN, SmallestEffect
from quorumlab.sim_core.results.factor_names import PLAIN_NAMES, FactorNames
from quorumlab.sim_core.results.means.intervals import (
    Interval,
)
from quorumlab.sim_core.settings.metrics.outcomes import Outcome
from quorumlab.sim_core.text.doubts import Doubt

if TYPE_CHECKING:
    from quorumlab.sim_core.inference.over_draws import Uncertainty
    from quorumlab.sim_core.inference.tornado import Tornado
    from quorumlab.sim_core.inference.tradeoffs import TradeOff

FEW_POINTS = 4
"""With more points, a ranking replaces the sentences against a baseline that nobody chose."""


@dataclass(frozen=True)
class Report:
    """The results of a family of comparisons."""

    baseline: str
    alpha: float
    smallest: SmallestEffect
    comparisons: tuple[Comparison, ...]
    """By point, then by outcome."""
    left_out: tuple[LeftOut, ...]
    hint: str = ""
    """Advice on choosing another baseline, if several factors vary."""
    rankings: tuple[Ranking, ...] = ()
    """One for each metric that has a direction, if there are three or more points."""
    warnings: tuple[Doubt, ...] = ()
    """The reasons, seen in the model's runs, to distrust the results."""
    is_baseline_chosen: bool = False
    is_reproducible: bool = True
    """False if the model gave different results for the same seed."""
    shared: str = ""
    """The columns of a table that pair its runs, unless they are seeds."""
    is_exact: bool = False
    """Whether the model uses no randomness."""
    is_last_step: bool = False
    """Whether any outcome is the last value of a series."""
    outcomes: Mapping[str, Column] = field(default_factory=dict, repr=False, compare=False)
    """The outcomes of the answer, in the answer's order."""
    suggestions: tuple[Outcome, ...] = ()
    """Outcomes that would describe a named metric better than its last value does."""
    means: Mapping[str, Interval] = field(default_factory=dict)
    """By metric, if there is only one point."""
    uncertainty: Uncertainty | None = None
    tradeoff: TradeOff | None = None
    percentiles: tuple[Percentile, ...] = ()
    tornados: tuple[Tornado, ...] = ()
    bands: tuple[Bands, ...] = ()
    """See `stored_bands.with_bands`."""
    batched: tuple[str, ...] = ()
    """The metrics in which runs share measurements. Their sample sizes count the measurements."""
    sweep: Sweep | None = field(default=None, repr=False, compare=False)
    """How the metrics depend on the factors, if the points can show that."""
    is_sweep: bool = False
    """Whether the `sweep` is the answer. Otherwise the verdicts are."""
    names: FactorNames = field(default=PLAIN_NAMES, repr=False, compare=False)
    """The names that sentences give to factors and uncertain inputs."""

    @property
    def n_points(self) -> int:
        """Number of points, with the baseline."""
        if self.sweep is not None:
            return len({*self.sweep.layout.labels, *self.sweep.layout.controls})
        return 1 + len({comparison.point for comparison in self.comparisons})

    @property
    def best(self) -> dict[str, list[str]]:
        """By metric, the points that could be the best, best mean first."""
        return {ranking.metric: ranking.best for ranking in self.rankings}

    @property
    def is_at_last_step(self) -> bool:
        """Whether the whole answer is "at the last step", since no outcome is an expression."""
        return self.is_last_step and not any(column.is_derived for column in self.outcomes.values())

    @property
    def beside_rankings(self) -> Report:
        """The report with only the comparisons that are worth showing after its rankings."""
        if self.is_baseline_chosen or self.n_points <= FEW_POINTS:
            return self
        ranked = self.best
        return replace(
            self,
            comparisons=tuple(
                comparison for comparison in self.comparisons if comparison.metric not in ranked
            ),
        )

    @property
    def pairs(self) -> str:
        """A phrase for the pairs that names the property that their runs are known to share."""
        usual = "random numbers" if self.is_reproducible else "replicate number"
        return f"pairs with the same {self.shared or usual}"

    @property
    def n_tests(self) -> int:
        """Number of comparisons that have an adjusted p-value."""
        return sum(comparison.p_adjusted is not None for comparison in self.comparisons)

    @property
    def family_sizes(self) -> tuple[int, int]:
        """The numbers of tests that the main and the minor outcomes are adjusted for.

        They can exceed `n_tests` in a report that leaves comparisons out, such as `beside_rankings`.
        """
        sizes = [
            comparison.family_size
            for comparison in self.comparisons
            if comparison.p_adjusted is not None
        ] or [0]
        return min(sizes), max(sizes)

    @property
    def family(self) -> str:
        """The `family_sizes` in words."""
        main, minor = self.family_sizes
        tests = "1 test" if main == 1 else f"{main:,} tests"
        return tests if main == minor else f"{tests} ({minor:,} for minor outcomes)"

    @property
    def findings(self) -> list[Comparison]:
        """Facts and significant comparisons, smallest p-value first."""
        shown = [comparison for comparison in self.comparisons if comparison.is_finding]
        return sorted(shown, key=lambda comparison: round(by_p_value(comparison)[0], 4))

    @property
    def saved(self) -> list[float]:
        """Share of variance that pairing removed, for each paired comparison."""
        shares = (comparison.found.variance_saved for comparison in self.comparisons)
        return [share for share in shares if share is not None]

    def to_json(self) -> dict[str, Any]:
        """Return the report as JSON-compatible values."""
        return {
            "baseline": self.baseline,
            "alpha": self.alpha,
            "correction": "holm",
            "family": self.family_sizes[0],
            "power": POWER,
            "smallest_effect": {
                "relative": self.smallest.relative,
                "smallest_mean_within_one": MIN_MEAN,
                "relative_of": dict(self.smallest.shares),
                "absolute_of": dict(self.smallest.absolute),
            },
            "left_out": [asdict(gap) for gap in self.left_out],
            "comparisons": self.rows(),
            "outcomes": list(self.outcomes),
            "effects": [effect.to_json() for effect in self.sweep.effects] if self.sweep else [],
            "best": self.best,
            "rankings": [
                {
                    "metric": ranking.metric,
                    "sentence": ranking.sentence,
                    "caution": ranking.caution or None,
                    "points": [standing._asdict() for standing in ranking.standings],
                }
                for ranking in self.rankings
            ],
            "warnings": list(map(str, self.warnings)),
            "means": {metric: asdict(interval) for metric, interval in self.means.items()},
            **self._further_json(),
        }

    def _further_json(self) -> dict[str, Any]:
        uncertainty = self.uncertainty
        return {
            "uncertainty": uncertainty
            and {
                "draws": uncertainty.n_draws,
                "seeds": uncertainty.seeds,
                "shares_of_variance": [influence._asdict() for influence in uncertainty.influences],
                "value_of_information": [
                    information._asdict() for information in uncertainty.information
                ],
            },
            "tradeoff": self.tradeoff and self.tradeoff.to_json(),
            "percentiles": [percentile._asdict() for percentile in self.percentiles],
            "tornados": [tornado.to_json() for tornado in self.tornados],
            "differing_steps": [
                {"metric": bands.metric, "point": label, "side": side, "first": first, "last": last}
                for bands in self.bands
                for label in bands.differences
                for side, first, last in bands.spans(label)
            ],
        }

    def rows(self) -> list[dict[str, Any]]:
        """Return a flat row per comparison."""
        return [
            {
                "point": comparison.point,
                "baseline": comparison.baseline,
                "metric": comparison.metric,
                "verdict": str(comparison.verdict),
                "sentence": comparison.sentence,
                **{
                    key: str(value) if key == "test" else value
                    for key, value in vars(comparison.found).items()
                },
                "p_holm": comparison.p_adjusted,
                "smallest_effect": comparison.smallest_effect,
                "replicates_needed": comparison.replicates_needed,
                "n_undefined": comparison.n_undefined,
                "caution": comparison.caution or None,
                **(
                    comparison.spread._asdict()
                    if comparison.spread
                    else dict.fromkeys(Spread._fields)
                ),
            }
            for comparison in self.comparisons
        ]
