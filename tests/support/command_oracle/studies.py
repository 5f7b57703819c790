"""What a user asks for, and the command that asks for it."""

from dataclasses import dataclass, replace

from tests.support.command_oracle.projects import Project

STEPS = (3, 5, 7, 9)
MAX_REPLICATES = 3
DETAILS = ("decisions", "alerts", "all")
TOO_SHORT, LONG_ENOUGH = 1e-9, 1000
"""Time limits whose effect does not depend on the speed of the machine."""
QUICK = ("orchestrator=none", "tracking=off", "output.plots=false", "executor=inline")
TINY_NETWORK = ("simulation.flows_per_node=8", "traffic.campaigns.0.start=1")
CHECKS = "../checks.yaml"
"""It lies outside the project, so that another expectation is no edit of the project."""


def overrides_for(settings):
    """Return the arguments for the settings that have a value."""
    return [f"{key}={value}" for key, value in settings.items() if value is not None]


def checks_file(column, side, bound):
    """Return the text of the user's check by its file name, or nothing if there is no bound."""
    if bound is None:
        return {}
    arguments = f"{{column: {column}, {side}: {bound}}}"
    return {CHECKS: f"- {{type: expect_column_values_to_be_between, kwargs: {arguments}}}\n"}


@dataclass(frozen=True)
class Study:
    """The settings of an experiment, and the files with which it is started."""

    name: str
    project: Project
    sizes: tuple[int, ...]
    replicates: int
    steps: int
    detail: str = DETAILS[0]
    max_value: float | None = None
    """The user expects `checked_metric` to be at most this."""
    max_seconds: float | None = None
    options: tuple[str, ...] = ()
    """Overrides that have no effect on results."""

    @property
    def checked_metric(self):
        return "messages_sent" if self.project.is_built_in else "move"

    @property
    def runs(self):
        """The label and replicate of each run, with its size."""
        return {(f"size{s}", n): s for s in self.sizes for n in range(self.replicates)}

    def asks_the_same_as(self, other):
        """Return whether two studies differ in nothing but their checks and limits."""
        return replace(self, max_value=other.max_value, max_seconds=other.max_seconds) == other

    def command(self):
        """Return the arguments that run it."""
        project = self.project
        model = TINY_NETWORK if project.is_built_in else ("--model", f"model.py:{project.model}")
        settings = {
            "experiment.name": self.name,
            **{f"+points.size{size}": f'["{self._point(size)}"]' for size in self.sizes},
            "experiment.replicates": self.replicates,
            "simulation.steps": self.steps if project.has_steps else None,
            "ledger.detail": None if self.detail == DETAILS[0] else self.detail,
            "limits.max_seconds": self.max_seconds,
            "validation.expectations": None if self.max_value is None else CHECKS,
        }
        return ["run", *model, *overrides_for(settings), *self.options, *QUICK]

    def files(self):
        """Return the text of each file that its command needs besides the project, by name."""
        return checks_file(self.checked_metric, "max_value", self.max_value)

    def _point(self, size):
        is_built_in = self.project.is_built_in
        return f"simulation.nodes={5 + size}" if is_built_in else f"parameters.size={size}"


@dataclass(frozen=True)
class Request:
    """A command, and the study whose results it must leave."""

    study: Study
    arguments: list[str]

    @property
    def is_fresh(self):
        return "fresh=true" in self.arguments


def run(study, *overrides):
    """Return the request to run a study."""
    return Request(study, [*study.command(), *overrides])


def resume(study, **changes):
    """Return the request to resume a study, with other values for some of its fields."""
    sections = {"steps": "simulation", "replicates": "experiment", "max_seconds": "limits"}
    overrides = [f"{sections[key]}.{key}={value}" for key, value in changes.items()]
    return Request(replace(study, **changes), ["resume", study.name, *overrides])
