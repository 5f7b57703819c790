"""`Model` as the releases before 0.3.0 offered it, with every optional method in one class.

Plug-ins of those releases inherit from `quorumlab.sim_core.simulation.Model`, which is this class.
It inherits from the capabilities that had their methods in it, so the engine treats it like any
other model. Where a method has a new name, the new one calls the old one: the engine asks for
`notes_on`, and gets what the plug-in's `describe` yields.

`ReleasedMembers` serves the other direction, for programs that call an old method on one of
quorumlab's own models. New models should use `model.Model`.

Because this class of 29 methods keeps the name in `sim_core.simulation`, the present, smaller `Model`
needs another module.
"""

from __future__ import annotations

import inspect
import time
from abc import abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.metrics.meanings import Metric
from quorumlab.sim_core.model_interface import capabilities, model
from quorumlab.sim_core.model_interface.model import Note
from quorumlab.sim_core.model_interface.provenance import Provenance
from quorumlab.sim_core.model_interface.simulation import Arrays, ExecutionOptions, Replicate

REHEARSED_STEPS = 6
WARNING = "WARNING: "
"""How a text of `describe` or `rehearse` says that it is a warning."""


class Rehearsal(NamedTuple):
    """Result of a dry run."""

    seconds: float
    """Estimated duration of a full run."""
    state: Arrays | None
    """State that a checkpoint would store."""
    notes: tuple[tuple[str, str], ...] = ()
    """Additional output, as (title, text) pairs."""


class Model(
    model.Model,
    capabilities.Preparation,
    capabilities.Sizing,
    capabilities.Checkpointing,
    capabilities.Branching,
    capabilities.PointNames,
    capabilities.Placement,
    capabilities.LookAhead,
    capabilities.SeedCheck,
    capabilities.Rehearsing,
    capabilities.Hashing,
    capabilities.OwnEntries,
    Provenance,
):
    """What `quorumlab.sim_core.simulation.Model` stands for."""

    informative_keys = ("share", "adversary.count")
    change_section = "intervention"

    @property
    @abstractmethod
    def experiment(self) -> type[ExperimentConfig]:
        """The experiment schema: this model's settings plus the common ones."""

    @abstractmethod
    def version(self) -> str:
        """Return a version that changes whenever results may change, such as a hash of the code."""

    def describe_metrics(self, config: Any) -> Mapping[str, Metric]:
        """Return the descriptions of metrics that are stored with an experiment."""
        del config
        return self.metrics

    def describe(self, settings: Any) -> Iterator[tuple[str, str]]:
        """Yield (title, text) pairs for a dry run. Real runs show the texts that start with `WARNING: `."""
        del settings
        yield from ()

    def rehearse(self, settings: Any, seed: int, after_step: Callable[[int], None]) -> Rehearsal:
        """Simulate a few steps for a dry run."""
        simulation = self.start(settings, [Replicate(seed, 0)], ExecutionOptions())
        simulation.advance(1, after_step)  # not timed: the first step compiles code
        started = time.perf_counter()
        steps = settings.simulation.steps
        last = min(REHEARSED_STEPS, steps)
        (progress,) = simulation.advance(last, after_step)
        seconds = (time.perf_counter() - started) / max(1, last - 1) * steps
        return Rehearsal(seconds, progress.state, tuple(self.describe(settings)))

    def as_of(self, version: str) -> model.Model:
        """Return the model whose `digest` hashed the stored runs of a version."""
        del version
        return self

    def declared_metrics(self, config: Any) -> Mapping[str, Metric]:
        """Return what `describe_metrics` does."""
        return self.describe_metrics(config)

    def notes_on(self, settings: Any) -> list[Note]:
        """Return what `describe` yields."""
        return [_as_note(*line) for line in self.describe(settings)]

    def rehearsal_notes(
        self, settings: Any, seed: int, after_step: Callable[[int], None]
    ) -> Sequence[Note]:
        """Return the notes of `rehearse`."""
        return [_as_note(*line) for line in self.rehearse(settings, seed, after_step).notes]


class ReleasedMembers:
    """Lets programs call every method of the wide `Model` on a built-in model."""

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        Model.register(cls)

    if not TYPE_CHECKING:  # today's code must not rely on these

        def describe(self, settings):
            """Yield `notes_on` as pairs of title and text."""
            return ((note.title, str(note)) for note in self.notes_on(settings))

        def describe_metrics(self, config):
            """Return the descriptions of metrics that are stored with an experiment."""
            return capabilities.metrics_of(self, config)

        def __getattr__(self, name):
            member = inspect.getattr_static(Model, name)
            return member.__get__(self) if hasattr(member, "__get__") else member


def _as_note(title: str, text: str) -> Note:
    return Note(title, text.removeprefix(WARNING), text.startswith(WARNING))
