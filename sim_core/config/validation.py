"""Settings of the validation."""

from __future__ import annotations

from typing import Literal

from pydantic import Field, JsonValue, field_validator

from quorumlab.sim_core.schema import Frozen


class OwnExpectation(Frozen):
    """A custom expectation, in the format of Great Expectations."""

    type: str = Field(pattern=r"^expect_\w{1,100}$")
    """Expectation name, such as expect_column_values_to_be_between."""
    kwargs: dict[str, JsonValue]
    """Arguments of the expectation. Each run metric is a column."""

    @field_validator("kwargs")
    @classmethod
    def _reject_code(cls, kwargs: dict[str, JsonValue]) -> dict[str, JsonValue]:
        if code := {"row_condition", "condition_parser"} & kwargs.keys():
            raise ValueError(
                f"{min(code)} is code, which is not allowed in a configuration. Remove it"
            )
        return kwargs


class ValidationConfig(Frozen):
    """Validation of finished runs."""

    mode: Literal["strict", "warn", "off"] = "strict"
    """`strict` quarantines invalid runs and fails; `warn` reports them; `off` skips validation."""
    expectations: tuple[OwnExpectation, ...] = Field((), max_length=100)
    """Custom expectations on each run's metrics: a list or, on the command line, a YAML file with a
    list."""
