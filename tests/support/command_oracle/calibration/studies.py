"""A calibration of the size of a walk, scenarios that draw from it, and their commands."""

from dataclasses import dataclass

from tests.support.command_oracle.projects import Project
from tests.support.command_oracle.studies import CHECKS, QUICK, checks_file, overrides_for

LOW, HIGH, SD = 0, 10, 2
"""The uniform prior of the size, and the normal noise of the one observation of it.

With less noise, too few of 200 runs come near the data, and quorumlab widens the posterior.
"""
DATA = "../observed.csv"
ONE_STEP = ("--model", "model.py:Walk", "simulation.steps=1", "output.tables=false", *QUICK)
DRAWS, TARGETS = 3, (1, 4)


@dataclass(frozen=True)
class Calibration:
    """The settings of a calibration, and the files with which it is started."""

    name: str
    project: Project
    observed: float
    runs: int = 200
    max_load: float | None = None
    """The user's check."""

    def command(self):
        """Return the arguments that run it."""
        settings = {
            "experiment.name": self.name,
            "calibrate.data": DATA,
            "calibrate.factors": f"{{parameters.size: {{low: {LOW}, high: {HIGH}}}}}",
            "calibrate.runs": self.runs,
            "validation.expectations": None if self.max_load is None else CHECKS,
        }
        return ["calibrate", *ONE_STEP, *overrides_for(settings)]

    def files(self):
        """Return the text of each file that its command needs besides the project, by name."""
        data = f"metric,value,sd\nload,{self.observed},{SD}\n"
        return {DATA: data} | checks_file("load", "max_value", self.max_load)


@dataclass(frozen=True)
class Scenarios:
    """Two targets, with sizes from a posterior."""

    name: str
    project: Project
    calibration: str

    def command(self):
        """Return the arguments that run them."""
        settings = {
            "experiment.name": self.name,
            "experiment.replicates": DRAWS,
            "parameters.target": ",".join(map(str, TARGETS)),
            "uncertainty.table": self.calibration,
        }
        return ["run", "-m", *ONE_STEP, *overrides_for(settings)]

    def files(self):
        """They need no files besides the project."""
        return {}
