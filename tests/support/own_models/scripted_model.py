"""A plug-in model that reports what a test tells it to, without a process of its own."""

from typing import Literal

from quorumlab.sim_core.model_interface import registry
from quorumlab.sim_core.model_interface.capabilities import OwnEntries
from quorumlab.sim_core.model_interface.model import Model
from quorumlab.sim_core.model_interface.simulation import Progress
from quorumlab.sim_core.schema import Frozen, ModelSettings


class Script(Frozen):
    """What varies between points."""

    x: float = 0.0


class ScriptedSettings(ModelSettings):
    """Settings that affect results."""

    model: Literal["scripted"] = "scripted"
    script: Script = Script()


def install(monkeypatch, script, **attributes):
    """Make `model=scripted` report `script(x, replicate)`: results, or a whole `Progress`."""

    class Runs(list):
        def advance(self, to_step, after_step):
            after_step(to_step)
            return [each if isinstance(each, Progress) else Progress(each) for each in self]

    class Scripted(Model, OwnEntries):
        name = "scripted"
        settings = ScriptedSettings

        def version(self):
            return "1"

        def start(self, settings, replicates, _options):
            return Runs(script(settings.script.x, each.number) for each in replicates)

    model = Scripted()
    vars(model).update(attributes)
    monkeypatch.setitem(registry.loaded, "scripted", model)


def scripted(*xs, steps=1, replicates=3):
    """Return the overrides of an experiment `e` with the points `x0`, `x1` and so on."""
    return [
        *("model=scripted", "experiment.name=e", "output.tables=true"),
        *(f"simulation.steps={steps}", f"experiment.replicates={replicates}"),
        *(f"+points.x{x}=['script.x={x}']" for x in xs),
    ]
