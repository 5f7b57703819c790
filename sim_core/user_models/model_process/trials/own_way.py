"""Run a class that is usually stepped by its own method, such as `run()`, to compare the numbers."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from ..calling.stepping import Stepper
from ..messages import Response
from ..protocol import Values
from ..reading.report import Report
from ..system.processes import alarm


class _TooLong(BaseException):
    """No `except Exception` of the model catches it."""


def run_own_way(stepper: Stepper, way: Values) -> Response:
    """Return the `readings` of the model afterwards, of which there are none if it takes too long.

    `way` has the `method`, its `arguments`, the `seconds` that it may take, and the number of steps
    after which `running` is set to false, `stop_after`.
    """

    def give_up(*_: object) -> None:
        raise _TooLong

    if way["stop_after"] is not None:
        _stop_after(stepper.model, way["stop_after"])
    try:
        with alarm(way["seconds"], give_up):
            returned = getattr(stepper.model, way["method"])(**way["arguments"])
    except _TooLong:
        return {"readings": []}
    own = Report().flatten(returned, has_series=True)
    readings = stepper.readings()
    if stepper.reporters and not any(readings):
        # Only as a last resort, because a reporter that remembers earlier steps has seen none here.
        stepper.reporters.call(stepper.model)
        readings = [stepper.reporters.added_to({}, stepper.report)]
    return {"readings": [{**each, **own} for each in readings]}


def _stop_after(model: Any, n_steps: int) -> None:
    step = model.step
    taken = list[None]()

    def counted(*arguments: Any, **keywords: Any) -> Any:
        returned = step(*arguments, **keywords)
        taken.append(None)
        if len(taken) == n_steps:
            with suppress(AttributeError):  # a property
                model.running = False
        return returned

    with suppress(AttributeError):  # it has slots
        model.step = counted
