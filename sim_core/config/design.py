"""Settings for designs, comparisons, stopping rules and optimisation."""

from __future__ import annotations

import operator
from typing import Annotated, Any, Literal

from pydantic import AfterValidator, BeforeValidator, Field, model_validator

from quorumlab.sim_core.config.factors import Factors, OptionalFactors, bounded, flat_factors
from quorumlab.sim_core.metrics.meanings import directed
from quorumlab.sim_core.schema import Added, Frozen, Positive, Texts


class NoDesign(Frozen):
    """Points come from the study or a sweep."""

    kind: Literal["none"] = "none"


class GridDesign(Frozen):
    """Points are all combinations of the factors' values."""

    kind: Literal["grid"] = "grid"
    factors: Factors
    """Maps each key to a list of values or a range."""
    levels: int = Field(5, ge=2, le=1_000)
    """Values of each range, including both bounds."""


class ListDesign(Frozen):
    """The first values of all factors make the first point, and so on."""

    kind: Literal["list"] = "list"
    factors: Factors
    """Maps each key to a list with one value per point."""

    @model_validator(mode="after")
    def _check_lists(self) -> ListDesign:
        lengths = {len(f) if isinstance(f, list) else None for f in self.factors.values()}
        if None in lengths or len(lengths) > 1:
            raise ValueError("design=list takes lists of the same length, and no ranges")
        return self


class SampledDesign(Frozen):
    """Points are sampled from the factors."""

    kind: Literal["random", "latin_hypercube", "sobol", "morris", "saltelli"]
    factors: Factors
    """Maps each key to a list of values or a range `{low: 0, high: 1}`, optionally with `log: true`
    or `integer: true`."""
    samples: int = Field(64, ge=1, le=100_000)
    """Number of samples, ideally a power of two. With k factors, each sample gives k + 1 points in
    `morris` and k + 2 in `saltelli`."""
    seed: int | None = Field(None, ge=0, lt=2**31)
    """Seed of the samples. Defaults to `experiment.seed`."""
    seed_per_point: Added[bool] = False
    """Give each point random numbers of its own. Otherwise all share those of a replicate."""
    levels: int = Field(4, ge=2, le=1_000, multiple_of=2)
    """Values of each range in `morris`, including both bounds."""

    @model_validator(mode="after")
    def _check_samples(self) -> SampledDesign:
        if self.kind in ("morris", "saltelli") and self.samples < 2:
            raise ValueError(f"design={self.kind} needs at least 2 samples")
        return self


class OneAtATimeDesign(Frozen):
    """The configuration itself, and each factor at its two ends while the others stay."""

    kind: Literal["one_at_a_time"] = "one_at_a_time"
    factors: Factors
    """Maps each key to a range, a distribution or a list of values."""


class TableDesign(Frozen):
    """Each row of a table is a point."""

    kind: Literal["table"] = "table"
    path: str = Field(min_length=1)
    """A file that `compare` can read. Its columns are keys or names of parameters, and one of labels."""
    sheet: str | None = None
    """Sheet of a workbook."""
    reading: str = Field(
        "", repr=False, exclude_if=operator.not_, json_schema_extra={"readOnly": True}
    )
    """How the table was read, in words. Filled in automatically."""


DesignConfig = Annotated[
    NoDesign | GridDesign | ListDesign | SampledDesign | OneAtATimeDesign | TableDesign,
    Field(discriminator="kind"),
]


class TradeOffConfig(Frozen):
    """A cost, and the effect that it buys."""

    cost: str
    """The metric that is paid."""
    effect: str
    """The metric that is gained. More is better, unless it is declared or written as NAME:lower."""
    prices: tuple[Annotated[float, Field(ge=0)], ...] = Field((), max_length=1_000)
    """What a unit of the effect may be worth. Defaults to a range that covers the frontier."""

    @model_validator(mode="after")
    def _check_two(self) -> TradeOffConfig:
        if len(directed([self.cost, self.effect])) < 2:
            raise ValueError("cost and effect are the same metric")
        return self


class ComparisonConfig(Frozen):
    """Statistical comparison of the points at the end of an experiment."""

    baseline: str | None = Field(None, max_length=100)
    """Label of the point to compare the others with. Defaults to the first point."""
    metrics: tuple[str, ...] = Field((), max_length=30)
    """Metrics to compare, corrected for multiple testing. Write NAME:higher or NAME:lower to set
    the better direction. Defaults to the model's main metrics."""
    cost: dict[str, float] = Field({}, max_length=30)
    """Weight of each metric in the derived metric `cost`. Example: {missed: 3, benign_blocked: 0.5}."""
    alpha: float = Field(0.05, gt=0, lt=1)
    """Significance level of all comparisons together."""
    smallest_effect: Positive = 0.05
    """Smallest difference of interest, as a fraction of the baseline's mean. For a share, the
    nearer distance from 0 or 1 counts, at least 0.2."""
    deterministic: Added[bool] = False
    """Says that the model uses no randomness. Differences are then facts, even with one replicate."""
    percentiles: Added[tuple[Annotated[float, Field(gt=0, lt=100)], ...]] = Field((), max_length=10)
    """Percentiles across runs to report for each point, such as [50, 95]."""
    tradeoff: Added[TradeOffConfig | None] = None
    """Report the cost of each unit gained. Example: {cost: cost, effect: qalys}."""
    timing_seconds: Added[Annotated[float, Field(ge=0)] | None] = None
    """Time that a night of a scheduled study may spend on timing a changed model; 0 turns that off.
    Null allows as long as the night's runs took, or a minute if that is longer."""


class UntilConfig(Frozen):
    """Add replicates until the 95 % confidence intervals are narrow enough, or the best point is known."""

    metrics: tuple[str, ...] = Field((), max_length=20)
    """Metrics whose intervals must reach the target width."""
    half_width: Positive | None = None
    """Target half-width of the interval, in the metric's unit."""
    relative: Positive | None = None
    """Target half-width as a fraction of the mean. If `half_width` is also set, meeting either is
    enough."""
    maximum: int = Field(100, ge=2, le=100_000)
    """Maximum number of replicates per point. With `best`, the default is 1000."""
    best: Added[str | None] = Field(None, min_length=1)
    """Metric in which to find the best point, as NAME:higher or NAME:lower. Only points that can
    still win get more replicates."""
    within: Added[Positive | None] = None
    """With `best`: a point that is less far behind the best is as good an answer."""

    @model_validator(mode="before")
    @classmethod
    def _default_maximum(cls, given: Any) -> Any:
        is_selection = isinstance(given, dict) and given.get("best")
        return {"maximum": 1_000, **given} if is_selection else given

    minimum: Added[int | None] = Field(None, ge=2, le=100_000)
    """Replicates in the first round. Defaults to `experiment.replicates`."""
    step: Added[int | None] = Field(None, ge=1, le=100_000)
    """Replicates added in each later round. Defaults to `experiment.replicates`."""

    @model_validator(mode="after")
    def _check_target(self) -> UntilConfig:
        if self.best is not None or self.within is not None:
            if self.best is None or self.within is None:
                raise ValueError(
                    'best and within go together, as in {best: "cost:lower", within: 1}'
                )
            if self.metrics or self.half_width or self.relative:
                raise ValueError("set either best and within, or metrics and a target width")
        elif not self.metrics:
            raise ValueError("no aim: set metrics and a target width, or best and within")
        elif self.half_width is None and self.relative is None:
            raise ValueError("no target width: set half_width or relative")
        return self


StartingPoint = Annotated[
    dict[str, Any], BeforeValidator(lambda given: given and flat_factors(given))
]


class OptimiseConfig(Frozen):
    """Objective, search space and budget of `quorumlab optimise`."""

    factors: Annotated[
        OptionalFactors, AfterValidator(lambda given: {k: bounded(f) for k, f in given.items()})
    ] = Field(default_factory=dict, max_length=50)
    """Search space. Maps each key to a range or a list of values. A distribution gives its 95 % range."""
    metric: str | None = None
    """Metric to optimise. Write NAME:higher or NAME:lower to set the direction."""
    trials: int = Field(50, ge=1, le=100_000)
    """Number of points to try, including starting points. You can raise it later."""
    constraints: Annotated[Texts, BeforeValidator(lambda given: given or ())] = Field(
        (), max_length=20
    )
    """Constraints on the means over replicates: METRIC <= NUMBER or METRIC >= NUMBER."""
    sampler: Added[Literal["auto", "tpe", "nsgaii", "random", "sobol"]] = "auto"
    """How points are chosen. `auto` is `tpe`; `random` and `sobol` ignore the results so far."""
    seed: Added[int | None] = Field(None, ge=0, lt=2**31)
    """Seed of the sampler. Defaults to one that follows from `experiment.seed`."""
    batch: Added[int] = Field(8, ge=1, le=10_000)
    """Points that are chosen together, so that all processors have work."""
    start: Added[tuple[StartingPoint, ...] | None] = Field(None, max_length=1_000)
    """Points to try first, each as {KEY: VALUE}. The best is compared with the first. Defaults to the
    configuration itself."""
    confirm: Added[int | None] = Field(None, ge=0, le=10_000)
    """Fresh replicates of the best point and the start. Defaults to `experiment.replicates`, at least 5."""
    choices: dict[str, dict[str, dict[str, Any]]] = Field(
        default_factory=dict, json_schema_extra={"readOnly": True}
    )
    """Settings of each config group option among the factors. Filled in automatically."""

    @model_validator(mode="after")
    def _check_metric(self) -> OptimiseConfig:
        if self.factors and self.metric is None:
            raise ValueError(
                "optimise.factors needs a metric to optimise, for example optimise.metric=f1"
            )
        return self
