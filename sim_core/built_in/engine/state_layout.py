"""Validate a checkpoint's arrays before they become simulation state.

Compiled kernels have no bounds checks, so a wrong shape or node index would access memory out of bounds.
"""

from __future__ import annotations

import numpy as np

from quorumlab.sim_core.built_in.engine.state import (
    Layout,
    Nodes,
    Proposals,
    Received,
    Signatures,
    State,
    layout_of,
)
from quorumlab.sim_core.model_interface.simulation import Arrays

PARTS = {
    "": State,
    "nodes.": Nodes,
    "received.": Received,
    "proposals.": Proposals,
    "signatures.": Signatures,
}
REQUIRED: dict[str, Layout] = {
    "step": (np.dtype(np.int64), ()),
    **{start + name: of for start, part in PARTS.items() for name, of in layout_of(part).items()},
}
DETECTOR = "nodes.detector."
"""Prefix of detector-specific arrays, which have one row per node or one shared row."""


def check_state(arrays: Arrays, step: int) -> None:
    """Check the arrays of a checkpoint of this step.

    Raises:
        ValueError: an array is missing, unknown or invalid.
    """
    _check_layout(arrays)
    _check_numbers(arrays)
    if arrays["step"] != step:
        raise ValueError(f"a state of step {arrays['step']} in a checkpoint of {step}")


def _check_layout(arrays: Arrays) -> None:
    """Check type and shape of each array."""
    sizes = {"replicates": 1}
    if missing := REQUIRED.keys() - arrays.keys():
        raise ValueError(f"no array {min(missing)!r}")
    for name in sorted(arrays, key=lambda name: name != "up"):  # "up" sets the node count
        dtype, shape = arrays[name].dtype.str, arrays[name].shape
        if name.startswith(DETECTOR):
            if not shape or shape[0] not in (1, sizes["nodes"]):
                raise ValueError(f"{name!r} of shape {shape} for {sizes['nodes']} nodes")
            continue
        if name not in REQUIRED:
            raise ValueError(f"an unknown array {name!r:.80}")
        wanted, lengths = REQUIRED[name]
        expected = tuple(
            sizes.setdefault(length, found) if isinstance(length, str) else length
            for length, found in zip(lengths, shape, strict=False)
        )
        if dtype != wanted.str or shape != expected or len(shape) != len(lengths):
            raise ValueError(f"{name!r} is {dtype} {shape}, not {wanted.str} {expected}")
    for axis in ("cells", "informed", "flooded"):  # some networks have none of these
        if sizes[axis] not in (0, sizes["nodes"]):
            raise ValueError(f"{axis}: {sizes[axis]} rows for {sizes['nodes']} nodes")


def _check_numbers(arrays: Arrays) -> None:
    """Check the range of values that index other arrays. The layout must already be valid."""
    n_nodes, end = len(arrays["up"]), np.iinfo(np.int64).max
    for name, values, low, stop in (
        *((name, arrays[name], 0, end) for name in ("step", "next_proposal", "received.number")),
        *((name, arrays[name], 0, end) for name in ("nodes.recent_count", "blacklist_count")),
        ("blacklist", arrays["blacklist"], -1, end),
        ("received.node", arrays["received.node"], 0, n_nodes),
        ("proposals.proposer", arrays["proposals.proposer"], 0, n_nodes),
        ("proposals.voters", arrays["proposals.voters"], -1, n_nodes),
        ("signatures.proposer", arrays["signatures.proposer"], 0, n_nodes),
    ):
        if values.size and not low <= int(values.min()) <= int(values.max()) < stop:
            raise ValueError(
                f"{name!r} has values from {values.min()} to {values.max()}, not {low} to {stop - 1}"
            )
