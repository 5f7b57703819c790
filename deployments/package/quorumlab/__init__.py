"""Batch experiments for simulations.

from quorumlab import run

done = run("simulation.nodes=50", points={"honest": [], "poisoned": ["adversary=poisoner"]})
done.runs.groupby("label")["f1"].mean()
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from quorumlab.flows.api import Results, load, run

__all__ = ["Results", "load", "run"]


def __getattr__(name: str) -> Any:
    if name in __all__:  # commands do not need pandas
        from quorumlab.flows.extras import explain_missing_extra
        from quorumlab.sim_core.system import expect_unix

        expect_unix(f"quorumlab.{name}")
        with explain_missing_extra(f"quorumlab.{name}"):
            from quorumlab.flows import api

        return getattr(api, name)
    raise AttributeError(f"module 'quorumlab' has no attribute {name!r}")
