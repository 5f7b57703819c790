"""Run a model with some of its reporters, and describe the state in which it ends.

`user_models/binding/trials/reporters.py` asks for this task and compares the answers. If the state is the
same with and without the reporters, they have changed nothing that matters. The state is seen in
three ways:

1. the random generators;
2. the metrics that the model reports itself, in every step;
3. what all reporters return at the end, since a model may report nothing else.

For the third, the file is imported again. A reporter may remember earlier steps in a variable of its
module, such as a running peak, and that is no change of the model. The reporters are called in reverse
order, so that one also shows its effect on those after it if the model runs in one call.

Comparing the objects themselves would give false alarms, because a read can fill a cache, such as
Mesa's neighbourhoods.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Sequence
from typing import Any

from ..calling.intervention import Intervention
from ..calling.loading import forget
from ..calling.named_modules import module_in
from ..calling.reporters import Reporters, read_by, reporters_in, with_parameters
from ..calling.stepping import Stepper
from ..generators import generator_states, state_of
from ..protocol import Values
from ..reading.collectors import random_state
from ..reading.report import Report


def take_steps(
    stepper: Stepper, reporters: Reporters, horizon: int, change: Intervention | None
) -> str:
    """Step a model as a run does. Return a hash of the metrics that it has reported itself."""
    digest = hashlib.sha256()
    while stepper.length < horizon and stepper.running:
        if change is not None and stepper.length == change.step:
            change.make(stepper)
        digest.update(repr(stepper.own_step()).encode())
        if stepper.is_due:
            reporters.call(stepper.model, step=stepper.length)
    if stepper.length and not stepper.is_due:
        reporters.call(stepper.model, step=stepper.length)
    return digest.hexdigest()


def state_at_end(subjects: Sequence[Any], own: object, reporters: Reporters, folder: str) -> Values:
    """Return a hash of the `state`, given the model's `own` results, and the reporters' `names`."""
    generators = [random_state(subjects[0]), *map(state_of, generator_states())]
    forget(module_in(reporters.file, folder).__name__)
    functions = with_parameters(reporters_in(reporters.file, folder), reporters.parameters)
    readings = [_reading(function, subjects) for function in reversed(functions.values())]
    state = hashlib.sha256(repr([generators, own, readings]).encode()).hexdigest()
    return {"state": state, "names": list(functions)}


def _reading(function: Callable[..., Any], subjects: Sequence[Any]) -> object:
    report = Report()
    try:
        metrics = report.flatten({"value": read_by(function, *subjects)}, has_series=True)
    except Exception as error:  # noqa: BLE001 - it may need earlier calls, and then fails in both runs
        return type(error).__name__
    return metrics, report.series, report.categories
