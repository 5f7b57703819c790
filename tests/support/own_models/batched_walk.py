"""A plug-in model on the plain interface: random walks whose replicates advance together."""

from typing import ClassVar, Literal

import numpy as np

from quorumlab.sim_core.model_interface.model import Model
from quorumlab.sim_core.model_interface.simulation import Progress
from quorumlab.sim_core.schema import Frozen, ModelSettings
from quorumlab.sim_core.settings.metrics.meanings import Direction, Metric


class Walk(Frozen):
    """Parameters of the walk."""

    drift: float = 0.0
    """Mean of a move."""


class WalkSettings(ModelSettings):
    """Settings that affect results."""

    model: Literal["random_walk"] = "random_walk"
    walk: Walk = Walk()


class RandomWalk(Model):
    name = "random_walk"
    settings = WalkSettings
    metrics: ClassVar = {"position": Metric(Direction.HIGHER, is_main=True)}

    def version(self):
        return "1"  # change this when results change

    def start(self, settings, replicates, _options):
        return Walks(settings, replicates)


class Walks:
    """Replicates side by side."""

    def __init__(self, settings, replicates):
        start = {"step": np.array(0), "position": np.array(0.0)}
        states = [replicate.state or start for replicate in replicates]
        self.drift, self.replicates = settings.walk.drift, replicates
        self.step = int(states[0]["step"])
        self.position = np.array([state["position"] for state in states])

    def advance(self, to_step, after_step):
        path = []
        for step in range(self.step, to_step):
            # Draws depend on seed, replicate and step alone: not on interruptions or batching.
            keys = [(each.seed, each.number) for each in self.replicates]
            draws = [np.random.Philox(key=key, counter=step) for key in keys]
            moves = [np.random.Generator(draw).normal() for draw in draws]
            self.position = self.position + moves + self.drift
            path.append(self.position)
            after_step(step + 1)
        self.step = to_step
        return [
            Progress(
                results={"position": float(position)},
                state={"step": np.array(to_step), "position": position},
                metrics={"position": values},
            )
            for position, values in zip(self.position, np.transpose(path), strict=True)
        ]


MODEL = RandomWalk()
