"""How a user's model is driven: what is called, what gets the seed, what ends a run, what is read.

`detection` makes it, the experiment stores it, and the worker executes it.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any, Literal

from pydantic import Field

from quorumlab.sim_core.schema import Added, Frozen
from quorumlab.sim_core.text.doubts import Doubt

Kind = Literal["function", "method", "steps", "agentpy", "hydra", "script", "command", "program"]
SeedType = Literal["int", "int31", "numpy", "random", "random_state"]
Source = Literal["metrics", "collectors", "recorder", "step", "attributes"]
LIKE_A_SEED = re.compile(r"(.*_)?seed\d*", re.IGNORECASE)
STOP_WHEN = r"^(not )?[A-Za-z_][\w.]*$"


class FirstLook(Frozen):
    """What a first look at the running model has shown."""

    answers: bool | None = None
    """Whether a command without braces answers a request in JSON."""
    running: Literal["boolean", "other"] | None = None
    """What the attribute `running` is, if the model has one."""
    source: Source | None = None
    metrics: tuple[str, ...] = ()
    collects: dict[str, Literal["first", "last", "between", "mixed", "unknown"]] = Field(
        default_factory=dict
    )
    """For each Mesa collector, whether it collects before or after a step changes its values.
    With `between`, one value changes on both sides. With `mixed`, some change before and others after."""
    changed_later: tuple[str, ...] = ()
    """The metrics that changed both before and after they were collected."""
    failure: str | None = None
    can_end: Added[bool | None] = None
    """Whether the code that the steps have loaded can clear `running`. None in older trials."""
    has_dictionaries: Added[bool | None] = None
    """Whether it reports nothing, and has dictionaries that may hold its results. None in older trials."""

    @property
    def has_missed_dictionaries(self) -> bool:
        """Whether it is of a release that did not look for them, and the model may have some."""
        return self.has_dictionaries is None and self.source == "attributes"

    @property
    def is_outdated(self) -> bool:
        """Whether it says `first`, and is of a release that said so for `mixed` too."""
        return self.can_end is None and "first" in self.collects.values()

    @property
    def is_clear(self) -> bool:
        """Whether another trial could tell no more."""
        return self.failure is None and "unknown" not in self.collects.values()


class Binding(Frozen):
    """The decisions about one model. A field in `guessed` was not set by the user."""

    kind: Kind
    method: str = ""
    """The method that does a whole run, if one does."""
    seed_parameter: str | None = None
    seed_type: SeedType = "int"
    further_seeds: dict[str, SeedType] = Field(default_factory=dict)
    """Other parameters that take a seed. Each gets a value of its own."""
    stop_when: str | None = Field(None, pattern=STOP_WHEN)
    """As the setting. With None, only a `running` that is the boolean False ends a run."""
    can_end: Added[bool] = False
    """Whether the model is known to have a way to end a run of steps by itself."""
    source: Source | None = None
    """Where the metrics of a step come from, as far as that is known before a run."""
    read_again: tuple[str, ...] = ()
    """The collectors whose reporters are read again after each step. `*` stands for all."""
    names: tuple[str, ...] = ()
    """Of the parts of a returned tuple."""
    own_way: str | None = None
    """A method such as `run()` that the class has, and that is not used."""
    if_untried: str | None = None
    """The warning for an experiment in which the check has not tried `own_way`."""
    confirmed: tuple[str, ...] = ()
    """Settings that say only what would have been guessed. Run keys leave them out."""
    guessed: tuple[str, ...] = ()
    corrections: tuple[str, ...] = ()
    """The guesses that an earlier release may have made differently. Run keys contain them."""
    doubts: Added[tuple[Doubt, ...]] = ()
    warnings: tuple[str, ...] = ()
    """The sentences of `doubts`, for readers of config.yaml. Earlier releases have stored only these."""
    trial: FirstLook | None = None

    @property
    def is_python(self) -> bool:
        """Whether the model's code runs in the worker's own Python."""
        return self.kind not in ("command", "program")

    @property
    def is_stepwise(self) -> bool:
        """Whether `simulation.steps` says how long a run is."""
        return takes_steps(self.kind, self.method)


def warning_fields(doubts: Sequence[Doubt]) -> dict[str, Any]:
    """Return the fields of a binding that has these doubts."""
    return {"doubts": tuple(doubts), "warnings": tuple(map(str, doubts))}


def takes_steps(kind: Kind, method: str) -> bool:
    """Return whether quorumlab counts the steps of such a model."""
    return kind in ("steps", "agentpy", "program") and not method
