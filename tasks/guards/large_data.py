"""Stop an experiment whose arrays or files would fill the disk, or that stores many arrays unasked.

A model may return its whole history beside the one number that a study needs. Storing it unasked could fill
a disk, and leaving it out unasked would lose results. So above `MAX_BYTES`, the user decides.

The first finished run of each point stands for its other runs. The schedule begins with one run of each
point, so the refusal comes early, however slow the model is.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

from rich.filesize import decimal

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface.project import Project
from quorumlab.sim_core.model_interface.registry import load_model
from quorumlab.sim_core.runs.simulate import Segment
from quorumlab.sim_core.settings import ExperimentConfig
from quorumlab.sim_core.text.messages import listed
from quorumlab.tasks.guards.disk_space import free_bytes

KEEP_KEY = "collect.keep"
MAX_BYTES = 10**9
MAX_SHOWN = 5
LEAVE_OUT = f"To leave it out, set '{KEEP_KEY}=[]', or list only the names that you need"


class DataWatch:
    """Estimates what the runs of one round will store, from those that have finished."""

    def __init__(self, config: ExperimentConfig, n_runs: Mapping[int, int]) -> None:
        """`n_runs` has the number of runs to be simulated at each point."""
        self._config = config
        self._unseen = dict(n_runs)
        self._free_bytes = free_bytes(config)
        self._seen: list[tuple[int, Mapping[str, int], int]] = []
        self._n_runs = 0
        self._data = Counter[str]()
        self._output_bytes = 0

    def note(self, point: int, last: Segment) -> None:
        """Take the last segment of a run. Any thread may call this."""
        if n_runs := self._unseen.pop(point, 0):
            output_bytes = sum(output.size for output in last.outputs)
            self._seen.append((n_runs, last.details.get("data_bytes", {}), output_bytes))

    def check(self) -> None:
        """Check the estimate so far.

        Raises:
            ConfigurationError: it exceeds the disk, or `MAX_BYTES` while `collect.keep` is not set.
        """
        if not self._seen:
            return
        while self._seen:
            n_runs, data, output_bytes = self._seen.pop()
            self._n_runs += n_runs
            self._data.update({name: n_runs * n_bytes for name, n_bytes in data.items()})
            self._output_bytes += n_runs * output_bytes
        total = self._data.total()
        names = [name for name, _ in self._data.most_common(MAX_SHOWN)]
        if total + self._output_bytes > self._free_bytes:
            names += ["the files that they write"] if self._output_bytes else []
            advice = "Run fewer replicates, or choose a workspace on a larger disk"
            raise ConfigurationError(
                f"{self._problem(total + self._output_bytes, names)}, but the workspace's disk has "
                f"{decimal(self._free_bytes)} free",
                advice=f"{advice}. {LEAVE_OUT}" if total > self._output_bytes else advice,
            )
        model = Project.of(load_model(self._config.model))
        if total > MAX_BYTES and not model.has_chosen_data(self._config):
            raise ConfigurationError(
                self._problem(total, names),
                key=KEEP_KEY,
                advice=f"To store it, set '{KEEP_KEY}=[{','.join(self._data)}]'. {LEAVE_OUT}",
            )

    def _problem(self, n_bytes: int, names: list[str]) -> str:
        return f"{self._n_runs:,} runs would store about {decimal(n_bytes)} for {listed(names)}"
