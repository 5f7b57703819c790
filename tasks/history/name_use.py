"""Decide what a command does with the stored experiment of its name.

`use_of_name` is the one function that decides. A command asks it before anything starts, so that a
conflict is refused at once. The stage `register` asks it again under the experiment's lock, because
another command may have changed the ledger in between.

For example, a user has run `experiment.name=rates` with 5 replicates. The same command is `SAME`, and
one with 10 replicates is `EXTEND`. One with another seed is a conflict, unless `experiment.keep_old`
makes it `START_OVER`. `growth` has the rules for that. A failed experiment makes way without that key,
because a modeller who fixes a mistake repeats the same command, often many times a day.

After a conflict, `prepare` in `flows/launch.py` offers to set `experiment.keep_old`. It asks only at a
terminal (`flows/terminal/questions.py`). In a pipe or a scheduled job the question would go unseen,
and results must not be renamed without consent, so there the conflict stays an error.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto

from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.ledger.extensions import earlier_experiment
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.methods.choice import planner_of
from quorumlab.sim_core.runs.plan import Plan
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.tasks.history.growth import Growth, has_results


class Way(Enum):
    """How a plan relates to the stored experiment of its name."""

    NEW = auto()
    """There is none."""
    REPLACE = auto()
    """It is another one, which failed before it had any result. It is deleted."""
    SAME = auto()
    """It has the same runs. Those without a result are simulated."""
    EXTEND = auto()
    """The plan has its runs and more: further points, replicates or steps."""
    START_OVER = auto()
    """Its runs must not be mixed with those of the plan. It is kept under a dated name."""


@dataclass(frozen=True)
class NameUse:
    """What a command is going to do with its name."""

    way: Way
    plan: Plan
    """The command's plan, with the points and replicates that the stored rounds have added."""
    existing: Experiment | None = None
    goes_back: bool = False
    """Whether `existing` is the experiment as it was before an unfinished extension, which is dropped."""
    reason: str = ""
    """Why the experiment starts over."""


def use_of_name(
    ledger: Ledger, plan: Plan, config: ExperimentConfig, *, may_start_over: bool = True
) -> NameUse:
    """Return what the first plan of a command means for the experiment of its name. Nothing is written.

    Raises:
        ExperimentConflict: the name exists and is another experiment.
        ConfigurationError: a new experiment would share the folder of another.
    """
    stored = ledger.experiment(plan.name)
    if stored is None:
        _expect_own_folder(ledger, plan.name)
        return NameUse(Way.NEW, plan)
    existing = _to_continue(ledger, stored, plan, config)
    goes_back = existing.key != stored.key
    is_empty = not has_results(ledger, existing)
    if is_empty and not planner_of(config).is_identified_by(plan.key, existing.key):
        return NameUse(Way.REPLACE, plan, existing, goes_back)
    growth = Growth(ledger, existing, plan, config)
    if may_start_over and not is_empty and (reason := growth.why_start_over()):
        return NameUse(Way.START_OVER, plan, existing, goes_back, reason)
    growth.check()
    way = Way.SAME if existing.key == growth.plan.key else Way.EXTEND
    return NameUse(way, growth.plan, existing, goes_back)


def _to_continue(
    ledger: Ledger, stored: Experiment, plan: Plan, config: ExperimentConfig
) -> Experiment:
    """Return a stored experiment as it was before its unfinished extension, if the plan is that."""
    if stored.key == plan.key or stored.state == State.FINISHED:
        return stored
    earlier = earlier_experiment(ledger, plan.name)
    if earlier is not None and planner_of(config).is_identified_by(plan.key, earlier.key):
        return earlier
    return stored


def _expect_own_folder(ledger: Ledger, name: str) -> None:
    """The usual disks of macOS and Windows ignore case. On others, such names have always worked."""
    workspace = Workspace(ledger.workspace)
    if not (workspace.experiment(name).exists() or (workspace.folder / "LOGS").exists()):
        return
    for other in (each.name for each in ledger.experiments()):
        if other != name and other.lower() == name.lower():
            raise ConfigurationError(
                f"{name} would overwrite the files of {other}, as this disk ignores case. Choose another name",
                key="experiment.name",
            )
