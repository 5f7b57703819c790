"""A search for the best size of a walk, and the command that asks for it."""

from dataclasses import dataclass

from tests.support.command_oracle.projects import TARGET, Project
from tests.support.command_oracle.studies import CHECKS, QUICK, checks_file, overrides_for

LISTED, RANGE = "[1, 2, 3, 4, 5, 6]", "{low: 0.5, high: 6}"
N_LISTED, BATCH = 6, 2


@dataclass(frozen=True)
class Search:
    """The settings of a search, and the files with which it is started."""

    name: str
    project: Project
    steps: int
    sizes: str
    trials: int
    replicates: int
    confirm: int
    metric: str
    start: int | None
    target: int = TARGET
    """The parameter that the search does not vary."""
    weight: float = 0.25
    """The metric `cost` is gap + weight * load."""
    min_gap: float | None = None
    """The user's check. It quarantines the runs that look best."""
    is_named: bool = True
    """If not, quorumlab has chosen `name`."""

    def command(self):
        """Return the arguments that run it."""
        has_cost = self.metric == "cost"
        settings = {
            "experiment.name": self.name if self.is_named else None,
            "experiment.replicates": self.replicates,
            "simulation.steps": self.steps,
            "parameters.target": None if self.target == TARGET else self.target,
            "optimise.factors": f"{{parameters.size: {self.sizes}}}",
            "optimise.metric": "cost" if has_cost else f"{self.metric}:lower",
            "optimise.trials": self.trials,
            "optimise.batch": BATCH,
            "optimise.confirm": self.confirm,
            "optimise.start": self.start and f"[{{parameters.size: {self.start}}}]",
            "comparison.cost": f"{{gap: 1, load: {self.weight}}}" if has_cost else None,
            "validation.expectations": None if self.min_gap is None else CHECKS,
        }
        return ["optimise", "--model", "model.py:Walk", *overrides_for(settings), *QUICK]

    def files(self):
        """Return the text of each file that its command needs besides the project, by name."""
        return checks_file("gap", "min_value", self.min_gap)

    def passes(self, run):
        """Return whether the metrics of a run pass the user's check."""
        return self.min_gap is None or run["gap"] >= self.min_gap
