"""The fields that describe a figure, and how Python and the command take them."""

from dataclasses import dataclass, field

from tests.support.figure_oracle.models import CATEGORIES, CLOCK, NUMBERS


@dataclass(frozen=True)
class Description:
    """The fields of a figure. Without `y`, it is the default figure."""

    x: str | None = None
    y: tuple = ()
    color: tuple = ()
    facet: tuple = ()
    where: dict = field(default_factory=dict)
    relative_to: dict = field(default_factory=dict)
    kind: str | None = None
    log: str | None = None
    estimator: str | None = None
    errorbar: str | None = None
    titles: dict = field(default_factory=dict)

    @property
    def names_estimate(self):
        return bool(self.estimator or self.errorbar)

    @property
    def has_estimate(self):
        """Whether it shows more than single runs."""
        return self.kind != "runs" or bool(self.estimator) or self.errorbar not in (None, "none")

    @property
    def mixes_spread_and_runs(self):
        """Whether it asks for values of single runs on the axis of their spread, which must be refused."""
        has_runs = self.kind == "runs" or self.errorbar in ("sd", "range")
        return has_runs and self.estimator in ("sd", "rms")

    @property
    def drawn_errorbar(self):
        """Single runs show the spread already, so their estimate has only an error bar that is named."""
        return self.errorbar or ("none" if self.kind == "runs" else "ci")

    @property
    def is_mean_with_interval(self):
        return self.estimator in (None, "mean") and self.drawn_errorbar == "ci"

    @property
    def has_items(self):
        """Whether its observations are the items of a list."""
        return any("each(" in entry for entry in self.y)

    @property
    def is_over_time(self):
        return self.x in ("step", CLOCK)

    @property
    def form(self):
        """The kind, with `course` for a line over time and `scatter` for one over an outcome.

        Single runs have the form of the lines that they replace. A category in a heat map has `phases`.
        """
        if not self.y:
            return "default"
        if self.y[0] in CATEGORIES:
            return "phases" if self.kind == "heatmap" else "shares"
        if self.kind not in (None, "runs"):
            return self.kind
        if self.is_over_time:
            return "course"
        return "scatter" if self.x in NUMBERS else "line"

    def keywords(self):
        """Return the arguments of `Results.plot` and `Results.figure`."""
        given = {name: value for name, value in vars(self).items() if value}
        return {
            name: list(value) if isinstance(value, tuple) else value
            for name, value in given.items()
        }

    def options(self):
        """Return the options of `quorumlab plot`."""
        options = []
        for name, given in self.keywords().items():
            if name == "titles":
                values = [f"{key}: {title}" for key, title in given.items()]
            elif isinstance(given, dict):
                values = [f"{factor}={_listed(value)}" for factor, value in given.items()]
            else:
                values = given if isinstance(given, list) else [given]
            options += [f"--{name.replace('_', '-')}={value}" for value in values]
        return options

    def __str__(self):
        return str(self.keywords() or "the default figure")


def _listed(value):
    return ",".join(map(str, value)) if isinstance(value, list) else value
