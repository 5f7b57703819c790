"""Five kinds of sweeps, called *shapes*, that are typical of users' workloads."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Shape:
    """A sweep over one parameter of a model in `workloads`."""

    model: str
    parameter: str
    values: tuple[float, ...]
    replicates: int
    steps: int | None = None
    """None if the model is a function."""
    sweep: str | None = None
    """The values in Hydra's syntax, if they are too many to list on a command line."""

    @property
    def n_runs(self) -> int:
        """The number of runs in the sweep."""
        return len(self.values) * self.replicates

    def overrides(self) -> list[str]:
        """Return the sweep as arguments of `quorumlab run -m`."""
        values = self.sweep or ",".join(map(str, self.values))
        steps = [] if self.steps is None else [f"simulation.steps={self.steps}"]
        replicates = f"experiment.replicates={self.replicates}"
        return [f"parameters.{self.parameter}={values}", replicates, *steps]


def scaled(count: int, scale: float) -> int:
    """Return `count` multiplied by `scale` and rounded, but at least 2.

    >>> scaled(400, 0.1), scaled(400, 0.001)
    (40, 2)
    """
    return max(2, round(count * scale))


def shapes(scale: float = 1) -> dict[str, Shape]:
    """Return the benchmark's sweeps (*shapes*) by name.

    `scale` multiplies the number of points in the shape `points`, the number of steps in the shape
    `series`, and the number of replicates in the other shapes.

    >>> shapes(0.1)["points"].overrides()
    ['parameters.speed=range(1.1,1.3,0.001)', 'experiment.replicates=5']
    """
    *speeds, end = (round(1.1 + i / 1000, 3) for i in range(scaled(2_000, scale) + 1))
    return {
        "tiny": Shape("queue", "speed", (1.2, 1.5), scaled(20, scale)),
        "replicates": Shape("queue", "speed", (1.2, 1.5), scaled(10_000, scale)),
        "points": Shape("queue", "speed", tuple(speeds), 5, sweep=f"range(1.1,{end},0.001)"),
        "series": Shape("Towns", "rate", (0.3, 0.4), 200, steps=scaled(1_000, scale)),
        "uneven": Shape("uneven", "size", (1, 2, 3, 4, 5, 6, 7, 800), scaled(4, scale)),
    }
