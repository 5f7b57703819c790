"""Warnings as values. Code reads their fields, and only people read their sentences."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any

from quorumlab.sim_core.text.messages import listed


@dataclass(frozen=True)
class Doubt:
    """A reason not to trust a result.

    >>> print(Doubt("not-kept", "Not kept: {subjects}", ("a", "b"), "Return numbers"))
    Not kept: a, b. Return numbers
    """

    code: str
    """Names the cause. It is stored, so it never changes."""
    message: str
    """What is wrong. `{subjects}` stands for their list."""
    subjects: tuple[str, ...] = ()
    """The metrics, parameters, files or experiments that it is about."""
    advice: str = ""

    def __str__(self) -> str:
        text = self.message.replace("{subjects}", listed(self.subjects))
        return f"{text}. {self.advice}" if self.advice else text

    def to_json(self) -> dict[str, Any]:
        """Return its fields."""
        return asdict(self) | {"subjects": list(self.subjects)}

    @classmethod
    def from_json(cls, fields: Mapping[str, Any]) -> Doubt:
        """Return the doubt that `to_json` was called on."""
        return cls(**{**fields, "subjects": tuple(fields["subjects"])})
