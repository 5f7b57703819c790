"""Tell the user how to get the result that an experiment had before a failed extension."""

from __future__ import annotations

from quorumlab.sim_core.errors import RunFailed
from quorumlab.sim_core.ledger.extensions import earlier_experiment
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.tasks.session import Session

SIZES = ("simulation.steps", "experiment.replicates", "calibrate.runs")
"""The keys with which `resume` extends an experiment, and takes it back."""


class ExtensionFailed(RunFailed):
    """Runs that had a result failed in an extension, which is now an experiment of its own."""

    name = ""
    """The name of that experiment."""


def earlier_sizes(earlier: Experiment, now: Experiment) -> dict[str, int]:
    """Return the sizes that an extension has changed, with the values that they had."""
    found = {}
    for key in SIZES:
        section, name = key.split(".")
        before, after = (each.config.get(section, {}).get(name) for each in (earlier, now))
        if before is not None and before != after:
            found[key] = before
    return found


def way_back(session: Session) -> str:
    """Return a line of advice; nothing if the experiment was not extended."""
    earlier, now = earlier_experiment(session.ledger, session.name), session.experiment()
    if earlier is None or earlier.key == now.key or session.config.optimise.factors:
        return ""
    sizes = " ".join(f"{key}={value}" for key, value in earlier_sizes(earlier, now).items())
    how = f"quorumlab resume {session.name} {sizes}" if sizes else "run its earlier command again"
    return f"To get back the result from before this extension: {how}"


def extension_failed(name: str, aside: str, reason: str) -> ExtensionFailed:
    """Return the error for an extension that was set aside."""
    error = ExtensionFailed(
        f"{reason}\nThe failed extension is kept as {aside}, and {name} has its earlier result. "
        f"To see that: quorumlab resume {name}"
    )
    error.name = aside
    return error
