"""A model: a random walk."""

from quorumlab import Direction, Frozen, Metric, ModelSettings, StepModel


class Walk(Frozen):
    drift: float = 0.0
    """Mean of a move."""


class WalkSettings(ModelSettings):
    walk: Walk = Walk()


class RandomWalk(StepModel):
    name = "random_walk"
    settings = WalkSettings
    metrics = {"position": Metric(Direction.HIGHER, is_main=True)}

    def first_state(self, settings, rng):
        return {"position": 0.0}

    def step(self, settings, state, rng):
        state["position"] += rng.normal(settings.walk.drift)
        return {"position": state["position"]}


MODEL = RandomWalk()
