"""Get back the result that an experiment had before a failed extension.

An *extension* adds points, replicates or steps to a stored experiment under the same name. That must
not cost the user the result that the experiment had, so the stage `register` first has the ledger
keep the earlier state (`sim_core.ledger.extensions`). There are three ways back:

- Runs that had a result fail in their further steps. `flows.experiment` then restores the experiment
  at once, keeps the extension under another name, and raises `ExtensionFailed`.
- The user gives `resume` the earlier sizes, and `take_back` restores the experiment. For example,
  `quorumlab resume tills experiment.replicates=5` drops an unfinished extension from 5 to 50.
- The user runs the earlier command again, which `tasks.history.name_use` recognises.

`way_back` words the advice that leads to the last two.

Only an extension that loses results is set aside. One failure among many further replicates should not
hide the rest.
"""

from __future__ import annotations

import shlex
from collections.abc import Mapping

from quorumlab.sim_core.errors import ExperimentConflict, RunFailed
from quorumlab.sim_core.ledger.access import find_experiment
from quorumlab.sim_core.ledger.experiment_locks import present
from quorumlab.sim_core.ledger.extensions import earlier_experiment, go_back
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.methods.choice import continuation_of
from quorumlab.sim_core.runs.run_row import State

SIZES = ("simulation.steps", "experiment.replicates", "experiment.seeds", "calibrate.runs")
"""The keys with which `resume` extends an experiment, and takes it back."""


class ExtensionFailed(RunFailed):
    """Runs that had a result failed in an extension, which is now an experiment of its own."""

    name = ""
    """The name of that experiment."""


def _earlier_sizes(earlier: Experiment, now: Experiment) -> dict[str, object]:
    """Return the sizes that an extension has changed, with the values that they had."""
    found = {}
    for key in SIZES:
        section, name = key.split(".")
        before, after = (each.config.get(section, {}).get(name) for each in (earlier, now))
        if before is not None and before != after:
            found[key] = before
    if "experiment.seeds" in found:  # they set the replicates
        found.pop("experiment.replicates", None)
    return found


def take_back(ledger: Ledger, name: str, keys: Mapping[str, object]) -> dict[str, object]:
    """Undo an unfinished extension if `resume` is given the earlier sizes. Return these, or nothing.

    Raises:
        UserError: there is no such experiment, or a command is running the extension.
    """
    now = find_experiment(ledger, name)
    earlier = earlier_experiment(ledger, name)
    sizes = _earlier_sizes(earlier, now) if earlier and now.state != State.FINISHED else {}
    if not sizes or any(keys.get(key) != size for key, size in sizes.items()):
        return {}
    with present(ledger.engine, name) as locks:
        if not locks.take_turn():
            raise ExperimentConflict(
                f"{name} is being extended. To go back, stop that command first"
            )
        go_back(ledger, name)
    return sizes


def way_back(ledger: Ledger, now: Experiment) -> str:
    """Return a line of advice; nothing if the experiment was not extended."""
    earlier = earlier_experiment(ledger, now.name)
    if earlier is None or earlier.key == now.key or now.state == State.FINISHED:
        return ""
    sizes = shlex.join(f"{key}={value}" for key, value in _earlier_sizes(earlier, now).items())
    how = (
        f"quorumlab resume {now.name} {sizes}"
        if sizes
        else continuation_of(readable_config(now)).how_to_go_back
    )
    return f"To get back the result from before this extension: {how}" if how else ""


def extension_failed(name: str, aside: str, reason: str) -> ExtensionFailed:
    """Return the error for an extension that was set aside."""
    error = ExtensionFailed(
        f"{reason}\nThe failed extension is kept as {aside}, and {name} has its earlier result. "
        f"To see that: quorumlab resume {name}"
    )
    error.name = aside
    return error
