"""Settings for a calibration."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from pydantic import BeforeValidator, Field, model_validator

from quorumlab.sim_core.config.factors import Distribution, Factor, OptionalFactors, Range
from quorumlab.sim_core.config.uncertainty import MAX_TABLE_CHARACTERS
from quorumlab.sim_core.schema import Frozen, Positive, dump_for_key
from quorumlab.sim_core.text.doubts import Doubt

EVERY_METRIC = "*"
MAY_CHANGE = {"runs", "draws"}
"""Keys that may differ when a calibration continues."""
HOW_IT_IS_READ = {
    "data",
    "sheet",
    "columns",
    "rows",
    "series",
    "time",
    "date_order",
    "start",
    "per_step",
}
N_TRIAL_RUNS = 21
"""At most so many runs check that the data and the model go together, before the first round."""


def _spread(given: Any) -> Any:
    return [given] if isinstance(given, int | float) else given


class Noise(Frozen):
    """How observations scatter around the model's values."""

    kind: Literal["normal", "poisson", "negative_binomial", "binomial"]
    sd: Annotated[Factor, BeforeValidator(_spread)] | None = None
    """For `normal`: a number, or a prior. The data's `sd` wins. Without either, it is fitted."""
    dispersion: Annotated[Factor, BeforeValidator(_spread)] | None = None
    """For `negative_binomial`: the variance is mean + dispersion x mean². A number, or a prior."""
    trials: int | None = Field(None, ge=1)
    """For `binomial`: how many were examined. The data's `trials` win."""

    @model_validator(mode="before")
    @classmethod
    def _from_kind(cls, given: Any) -> Any:
        return {"kind": given} if isinstance(given, str) else given

    @model_validator(mode="after")
    def _check_keys(self) -> Noise:
        owners = {"sd": "normal", "dispersion": "negative_binomial", "trials": "binomial"}
        for key, kind in owners.items():
            if getattr(self, key) is not None and self.kind != kind:
                raise ValueError(f"{key} belongs to kind {kind}, not to {self.kind}")
        if self.spread is not None and not _is_positive(self.spread):
            raise ValueError("a spread is above 0. Give its prior a lower bound, such as low: 0")
        return self

    @property
    def spread(self) -> Factor | None:
        """Its `sd` or `dispersion`."""
        return self.sd or self.dispersion


def _is_positive(factor: Factor) -> bool:
    if isinstance(factor, Distribution):
        has_no_bound = factor.low is None
        return factor.distribution != "normal" if has_no_bound else (factor.low or 0) >= 0
    if isinstance(factor, Range):
        return factor.low >= 0
    return all(isinstance(value, int | float) and value > 0 for value in factor)


def _by_metric(given: Any) -> Any:
    if given == "none":
        return {}
    is_one = isinstance(given, str | Noise) or (isinstance(given, dict) and "kind" in given)
    return {EVERY_METRIC: given} if is_one else given


def _by_column(given: Any) -> Any:
    names = [given] if isinstance(given, str) else given or {}
    if isinstance(names, list | tuple):
        return {name: name for name in names}
    return (
        {str(column): name for column, name in names.items()} if isinstance(names, dict) else names
    )


def _for_every_metric(given: Any) -> Any:
    return {EVERY_METRIC: given} if isinstance(given, str) else given or {}


def _as_cells(given: Any) -> Any:
    if not isinstance(given, dict):
        return given or {}
    lists = {
        column: own if isinstance(own, list | tuple) else [own] for column, own in given.items()
    }
    return {
        str(column): [str(cell) if isinstance(cell, int | float) else cell for cell in cells]
        for column, cells in lists.items()
    }


SeriesKind = Literal["level", "total", "running_total", "running_total_of_steps"]


class Observation(Frozen):
    """One observed number."""

    metric: str
    value: float
    step: int | None = Field(None, ge=0)
    """Of a series. Without it, the value is that of a metric or an expression."""
    time: float | None = None
    """Where charts show it."""
    sd: Positive | None = None
    trials: int | None = Field(None, ge=1)
    first: int | None = Field(None, ge=0)
    """If set, the value is of all steps from this one to `step`."""
    is_rise: bool | None = None
    """Whether it is then the rise of the model's series in these steps. Otherwise it is their sum."""

    @property
    def name(self) -> str:
        """What tables and charts call it."""
        return self.metric if self.first is None else f"{self.metric} per period"


class Observed(Frozen):
    """The data of a calibration."""

    observations: tuple[Observation, ...] = Field(min_length=1)
    time: str = "step"
    """What the times count."""
    reading: str = ""
    """How its rows meet the steps, in words."""
    notes: tuple[str, ...] = ()
    """What else was chosen, converted or left out."""
    doubts: tuple[Doubt, ...] = ()
    in_percent: tuple[str, ...] = ()
    """The metrics whose cells had a percent sign."""

    @property
    def account(self) -> str:
        """The reading with its notes."""
        return ". ".join([self.reading, *(note[0].upper() + note[1:] for note in self.notes)])


Date = Annotated[str, Field(pattern=r"^(\d{4}-\d\d|\d\d?\.\d\d?\.\d{4})")]


class CalibrateConfig(Frozen):
    """Data, priors and budget of `quorumlab calibrate`."""

    data: str | None = None
    """A table with a column for each series, or with the columns `metric` and `value`."""
    factors: OptionalFactors = Field(default_factory=dict, max_length=50)
    """Maps each key to its prior: a distribution, a range or a list of equally likely values."""
    noise: Annotated[dict[str, Noise] | None, BeforeValidator(_by_metric)] = None
    """A kind of noise, its settings, or a mapping from metrics to either. `none` compares runs and data
    directly. Defaults to `normal` if the data has `sd`, otherwise to `none`."""
    runs: int = Field(2_000, ge=200)
    """All runs, including those that check the fit. Raise it to continue."""
    draws: int = Field(4_000, ge=1_000, le=100_000)
    """Rows of `posterior.csv`."""
    batch: int = Field(100, ge=20, le=100_000)
    """Fewest runs in a round. Raise it on a cluster with more processors."""
    sheet: str | None = None
    """Sheet of a workbook."""
    columns: Annotated[dict[str, str], BeforeValidator(_by_column)] = Field(default_factory=dict)
    """The columns to fit, or a mapping from columns to metrics. Defaults to all with numbers."""
    rows: Annotated[
        dict[str, Annotated[tuple[str, ...], Field(min_length=1)]], BeforeValidator(_as_cells)
    ] = Field(default_factory=dict)
    """The rows to fit, such as `{region: north}`. A list of values, or `sum` for all, adds up the rows of
    each time. `each` takes them as repeated measurements."""
    series: Annotated[dict[str, SeriesKind], BeforeValidator(_for_every_metric)] = Field(
        default_factory=dict
    )
    """What a value is: a `level`, the `total` of its period, a `running_total` like the model's, or a
    `running_total_of_steps` of the model. May map metrics to these. Defaults to `level`."""
    time: str | None = None
    """The column with times; with `none`, each row is a step. Defaults to one with dates or a usual name,
    such as `step` or `day`."""
    date_order: Literal["day_first", "month_first", "year_first"] | None = None
    """How to read dates such as 01/03/2020. Needed only if the column has two readings."""
    start: float | Date | None = None
    """The time of the first step. Defaults to that of the first row."""
    per_step: Positive | Literal["hour", "day", "week", "month", "quarter", "year"] | None = None
    """Length of a step in the time column. Defaults to `output.time.per_step`; for dates, in days."""
    content: str = Field(
        "", max_length=MAX_TABLE_CHARACTERS, repr=False, json_schema_extra={"readOnly": True}
    )
    """The observations, as JSON. Filled in automatically."""

    @model_validator(mode="after")
    def _check_complete(self) -> CalibrateConfig:
        if self.factors and not self.data:
            raise ValueError("factors needs data to fit, such as calibrate.data=observed.csv")
        if self.data and not self.factors:
            raise ValueError(
                "name the settings to fit, with their priors, such as "
                "'calibrate.factors={parameters.beta: {low: 0.5, high: 4}}'"
            )
        return self

    @property
    def is_set(self) -> bool:
        """Whether the experiment is a calibration."""
        return bool(self.factors)

    def kind_of(self, metric: str) -> SeriesKind | None:
        """Return what `series` says about a metric, if anything."""
        return self.series.get(metric, self.series.get(EVERY_METRIC))

    def observed(self) -> Observed:
        """Return the data."""
        return Observed.model_validate_json(self.content)

    def identity(self) -> dict[str, Any]:
        """Return what decides the rounds. Their number, and the name of the file, do not."""
        rest = dump_for_key(self, exclude={*MAY_CHANGE, *HOW_IT_IS_READ, "content"})
        data = self.observed().observations if self.content else ()
        observed = [
            [
                o.metric,
                o.step,
                o.value,
                o.sd,
                o.trials,
                *(() if o.first is None else (o.first, o.is_rise)),
            ]
            for o in data
        ]
        return rest | {"order": list(self.factors), "observed": observed}
