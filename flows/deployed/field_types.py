"""The types of the fields in Prefect's forms.

The values become Hydra's overrides, so no field accepts arbitrary strings: names must match a
pattern, choices are listed, and numbers have bounds.
"""

from __future__ import annotations

from typing import Annotated, Any, Literal, NamedTuple

from pydantic import Field
from pydantic_core import CoreSchema, core_schema

from quorumlab.flows.config.files.choices import choices_of
from quorumlab.flows.deployed.registered import WORD


class ChoiceOf(NamedTuple):
    """Makes a field accept a config group's options: its files in `conf/`, and its plug-ins."""

    group: str

    def __get_pydantic_core_schema__(self, *_: Any) -> CoreSchema:
        """Return a schema that lists the options of the config group."""
        # A form must not run arbitrary programs, and `external` accepts any program.
        choices = set(choices_of(self.group)) - {"external"}
        return core_schema.literal_schema(sorted(choices))


Study = Annotated[str, ChoiceOf("study")]
Profile = Annotated[str, ChoiceOf("profile")]
Executor = Annotated[str, ChoiceOf("executor")]
Model = Annotated[str, ChoiceOf("model")]
Detector = Annotated[str, ChoiceOf("detector")]
Topology = Literal["complete", "ring", "lattice", "small_world", "scale_free", "random"]
Dissemination = Annotated[str, ChoiceOf("dissemination")]
Consensus = Annotated[str, ChoiceOf("consensus")]
Adversary = Annotated[str, ChoiceOf("adversary")]

MAX_STEPS = 100_000
MAX_REPLICATES = 1_000
MAX_VALUES = 20
"""Maximum length of a list in a form."""
MANY = Field(max_length=MAX_VALUES)

Name = Annotated[str, Field(pattern=r"^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$")]
NameOrEmpty = Annotated[str, Field(pattern=r"^([A-Za-z0-9][A-Za-z0-9_-]{0,63})?$")]
"""A name, or the empty string that a form sends for a field that was filled in and then cleared."""
Word = Annotated[str, Field(pattern=WORD)]
Parameters = dict[
    Annotated[str, Field(pattern=r"^[A-Za-z_]\w{0,63}$")],
    Annotated[list[bool | int | float | Word], MANY],
]
Nodes = Annotated[int, Field(ge=2, le=10_000)]
Steps = Annotated[int, Field(ge=1, le=MAX_STEPS)]
Replicates = Annotated[int, Field(ge=1, le=MAX_REPLICATES)]
Seed = Annotated[int, Field(ge=0, le=2**63 - 1)]
Seeds = Annotated[list[Seed], Field(max_length=1_000)]
AdversaryShare = Annotated[float, Field(ge=0, le=1)]
