"""Tell the experiments of releases before 0.8.0, which had known faults in running users' models."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from quorumlab.sim_core.text.doubts import Doubt

EARLIER_RELEASE = Doubt(
    "earlier-release",
    "These runs are from a release before quorumlab 0.8.0. The manual's page Upgrade "
    "(docs/guides/upgrade.md) says which results of such releases may be wrong",
    advice="To simulate them again, repeat the command.",
)


def is_before_0_8(environment: Mapping[str, Any]) -> bool:
    """Return whether an experiment's stored environment is that of a release before 0.8.0.

    >>> [is_before_0_8({"packages": {"quorumlab": v}}) for v in ("0.7.0", "0.8.0", "0.10.0")]
    [True, False, False]
    """
    release = environment.get("packages", {}).get("quorumlab", "0")
    return [int(number) for number in re.findall(r"\d+", release)] < [0, 8]
