"""Registry of built-in models and models from installed packages."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from importlib.metadata import EntryPoint, entry_points
from typing import TYPE_CHECKING, Any

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.messages import expect_known
from quorumlab.sim_core.simulation import Direction, Metric, Model

if TYPE_CHECKING:
    from quorumlab.sim_core.config import ExperimentConfig

ENTRY_POINTS = "quorumlab.models"
"""Entry point group for third-party models."""
NETWORK = "quorumlab.sim_core.models.network.model:NETWORK"
EXTERNAL = "quorumlab.sim_core.models.external.model:EXTERNAL"
MODELS = {
    name: EntryPoint(name, place, ENTRY_POINTS)
    for name, place in {"network": NETWORK, "external": EXTERNAL}.items()
}
"""Built-in models, imported on first use."""
RESOURCE_METRICS = {
    "steps_per_minute": Metric(Direction.HIGHER),
    "peak_rss_mb": Metric(Direction.LOWER),
    "cpu_seconds": Metric(Direction.LOWER),
    "wall_seconds": Metric(Direction.LOWER),
}
"""Resource usage, recorded for every run."""
COST = {"cost": Metric(Direction.LOWER, is_main=True)}
"""The weighted sum of metrics defined by `comparison.cost`."""
loaded: dict[str, Model] = {}
"""Models that are in use, by name."""
MAX_SHOWN = 10
"""Maximum number of metrics in summary tables when a model declares no main metrics."""


def model_names() -> list[str]:
    """Return the names of all models without importing them."""
    return sorted({*MODELS, *loaded, *(entry.name for entry in entry_points(group=ENTRY_POINTS))})


def load_model(name: str) -> Model:
    """Return a model by name.

    Raises:
        ConfigurationError: the model is unknown, or its entry point is not a `Model`.
    """
    if name not in loaded:
        available = MODELS
        if name not in MODELS:
            available = {entry.name: entry for entry in entry_points(group=ENTRY_POINTS)}
        if name not in available:
            names = ", ".join(model_names())
            raise ConfigurationError(f"model={name[:100]!r}: no such model. Choose one of: {names}")
        model = available[name].load()
        if not isinstance(model, Model):
            raise ConfigurationError(
                f"model={name!r}: {available[name].value} is not a Model. Point to an instance of a subclass of "
                "quorumlab.sim_core.simulation.Model"
            )
        loaded[name] = model
    return loaded[name]


def experiment_config(values: dict[str, Any]) -> ExperimentConfig:
    """Validate values against the experiment schema of the model they select.

    Raises:
        ConfigurationError: a setting is invalid.
    """
    from quorumlab.sim_core.config.experiment import validated

    return validated(load_model(str(values.get("model", "network"))).experiment, values)


def meaning_of(metric: str) -> Metric:
    """Return a metric's description. Unknown metrics have no preferred direction.

    >>> meaning_of("f1").better, meaning_of("mine").better
    (<Direction.HIGHER: 'higher'>, <Direction.NEITHER: 'neither'>)
    """
    return all_metrics().get(metric, Metric())


def directed(metrics: Iterable[str]) -> dict[str, Direction | None]:
    """Parse NAME, NAME:higher and NAME:lower into a mapping from name to direction.

    >>> directed(["sheep", "wolves:lower"])
    {'sheep': None, 'wolves': <Direction.LOWER: 'lower'>}
    """
    found: dict[str, Direction | None] = {}
    for metric in metrics:
        name, _, better = metric.rpartition(":")
        has_direction = bool(name) and better in (Direction.HIGHER, Direction.LOWER)
        found[name if has_direction else metric] = Direction(better) if has_direction else None
    return found


def all_metrics() -> dict[str, Metric]:
    """Return the metrics of built-in and loaded models, resource metrics and the cost."""
    found: dict[str, Metric] = {}
    for name in (*MODELS, *loaded):
        found |= load_model(name).metrics
    return found | RESOURCE_METRICS | COST


def expect_metrics(model: str, key: str, names: Iterable[str]) -> None:
    """Check the metric names in a setting. A model that declares no metrics accepts any name.

    Raises:
        ConfigurationError: the model has no such metric.
    """
    if load_model(model).metrics:
        expect_known("metric", directed(names), sorted(all_metrics()), key)


def main_metrics(names: Collection[str]) -> list[str]:
    """Return the metrics among `names` to show in summary tables."""
    found = [name for name, metric in all_metrics().items() if metric.is_main and name in names]
    return found or [name for name in names if name not in RESOURCE_METRICS][:MAX_SHOWN]
