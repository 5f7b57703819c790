"""Decide whether a stepped model has ended its run.

Models say so in many ways: with `running`, with a flag such as `done`, or with what `step()`
returns. The same names may also mean something else, as `running` may count busy machines. So a run
follows only the `stop_when` of its binding, such as `not running`, `done` or `never`. If that was
guessed and the model shows another sign of its end, the run goes on, and a warning names the
setting to use.
"""

from __future__ import annotations

from numbers import Real
from typing import Any

from ..protocol import doubt
from ..reading.attributes import named_attributes, optional
from ..reading.report import Report

NO_FLAG = doubt(
    "running-not-boolean",
    "`running` is not a boolean, so runs went on after it had become 0",
    advice="If that means the end, set stop_when='not running', and otherwise stop_when=never.",
)
END_FLAGS = ("done", "finished", "terminated", "stopped", "is_done", "is_finished")


def wants_to_go_on(model: Any, stop_when: str | None) -> bool:
    """Return whether a model is to take another step, by the `stop_when` of its binding."""
    if stop_when == "not running":
        return bool(optional(model, "running", True))
    if stop_when is None:  # the trial has seen no flag, but the model may set one at its end
        value = optional(model, "running", True)
        return bool(value) or not is_boolean(value)
    if stop_when == "never":
        return True
    negation, _, name = stop_when.rpartition(" ")
    is_set = bool(named_attributes(model, [name], "stop_when")[name])
    return is_set if negation else not is_set


def warn_of_ignored_end(model: Any, signals: list[bool], report: Report) -> None:
    """Warn if the model shows a sign of its end that the binding does not follow.

    `signals` are the different truth values that `step()` has returned, in order.
    """
    if len(signals) > 1:
        report.warn(
            doubt(
                "steps-after-signal",
                "The model took steps after step() had returned {subject}",
                [str(signals[1])],
                "If that means the end, name an attribute that says so: stop_when=NAME. "
                "Otherwise set stop_when=never.",
            )
        )
    for name in ("running", *END_FLAGS):
        try:
            value = getattr(model, name, None)
        except Exception:  # noqa: BLE001 - a property that the model never asks in this state
            value = None
        if value is None:
            continue
        if name == "running" and isinstance(value, Real) and not value:
            report.warn(NO_FLAG)
        elif name != "running" and is_boolean(value) and value:
            report.warn(
                doubt(
                    "steps-after-flag",
                    "The model took steps after `{subject}` was true",
                    [name],
                    f"If that means the end, set stop_when={name}, and otherwise stop_when=never.",
                )
            )


def is_boolean(value: Any) -> bool:
    """Return whether a value is a boolean of Python or NumPy."""
    return type(value).__name__ in ("bool", "bool_")
