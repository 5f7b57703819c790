"""Refuse an experiment that would store many arrays or large dictionaries without having asked for them.

A model may return its whole history beside the one number that a study needs. Storing it unasked could fill
a disk, and leaving it out unasked would lose results. So above `MAX_BYTES`, the user decides.

The estimate comes from trials of a few points, within a time that grows with the number of runs. If the model is
too slow for that, the experiment starts and stores everything.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterator

from rich.filesize import decimal

from quorumlab.sim_core.errors import ConfigurationError, ModelFailed
from quorumlab.sim_core.model_interface.project import Project
from quorumlab.sim_core.runs.planning.planned_runs import PlannedRuns
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.text.messages import listed
from quorumlab.tasks.guards.disk_space import MOST_POINTS, MOST_SECONDS, free_bytes

KEEP_KEY = "collect.keep"
MAX_BYTES = 10**9
LEAST_SECONDS = 2.0
SECONDS_PER_RUN = 0.05
SLIGHT_SHARE = 0.01
"""Of `MAX_BYTES`. If the last and the first point suggest less, no further point is tried."""
MAX_SHOWN = 5


def expect_wanted_data(config: ExperimentConfig, runs: PlannedRuns) -> None:
    """Check the size of the arrays and large dictionaries of some new runs.

    Raises:
        ConfigurationError: they exceed `MAX_BYTES` and `collect.keep` is not set, or exceed the disk.
    """
    sizes = Counter[str]()
    n_represented = 0
    for n_runs, of_a_run in _trials(runs):
        n_represented += n_runs
        sizes.update({name: n_runs * n_bytes for name, n_bytes in of_a_run.items()})
    if not sizes:
        return
    total = sizes.total() * len(runs) // n_represented
    largest = listed([name for name, _ in sizes.most_common(MAX_SHOWN)])
    problem = f"{len(runs):,} runs would store about {decimal(total)} for {largest}"
    leave_out = f"To leave it out, set '{KEEP_KEY}=[]', or list only the names that you need"
    if total > (free := free_bytes(config)):
        raise ConfigurationError(
            f"{problem}, but the workspace's disk has {decimal(free)} free",
            key=KEEP_KEY,
            advice=f"Run fewer replicates, or choose a workspace on a larger disk. {leave_out}",
        )
    if total > MAX_BYTES and not Project.of(runs[0].spec.model).has_chosen_data(config):
        raise ConfigurationError(
            problem,
            key=KEEP_KEY,
            advice=f"To store it, set '{KEEP_KEY}=[{','.join(sizes)}]'. {leave_out}",
        )


def _trials(runs: PlannedRuns) -> Iterator[tuple[int, dict[str, int]]]:
    """Yield the number of runs at some points, and the sizes of the data of one such run."""
    points = list(runs.by_point)
    seconds = min(MOST_SECONDS, LEAST_SECONDS + SECONDS_PER_RUN * len(runs))
    deadline = None

    def poll() -> None:
        nonlocal deadline
        deadline = deadline or time.monotonic() + seconds  # the model's import does not count
        if time.monotonic() > deadline:
            raise ModelFailed("it takes too long to try")

    spread = range(0, len(points), max(1, len(points) // MOST_POINTS))
    most = 0
    for number, index in enumerate(dict.fromkeys([len(points) - 1, *spread]) if points else ()):
        is_slight = most * len(runs) < SLIGHT_SHARE * MAX_BYTES
        is_late = deadline is not None and time.monotonic() > deadline
        if is_late or (number and not most) or (number > 1 and is_slight):
            return
        spec = points[index][0].resolved()
        model = Project.of(spec.model)
        is_worth_it = model.may_have_data(spec.config, len(runs))
        sizes = model.data_sizes(spec.config, poll) if is_worth_it else None
        if sizes is None:
            return
        most = max(most, sum(sizes.values()))
        yield len(points[index]), sizes
