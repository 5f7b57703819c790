"""The simulation state of a batch of replicates, as arrays.

Replicates share arrays. Node i of the r-th replicate is row `r * n + i` of every node array, and
its proposal k has the number `(r << 32) + k`. Sorting by number therefore also sorts by replicate.
A single replicate has r = 0.

The annotations declare each array's dtype and shape. Checkpoints are checked against them.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, fields
from functools import cache
from itertools import pairwise
from typing import Annotated, Any, Self, get_args, get_type_hints

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.built_in.engine.arrays import Array, Doubles, Floats, Ints, Mask, Words
from quorumlab.sim_core.built_in.engine.entries import METRIC_COUNTS

RECENT_FLOWS = 32
RUN_BITS = 32
"""Bits of a proposal number above this position are the replicate's index in the batch."""
NUMBER = (1 << RUN_BITS) - 1
"""Mask of a proposal's number in its own replicate."""
FIRST_BIN, SCORE_BINS = (127 - 24) << 7, 64 << 7
"""Bins of the score histogram: the leading 16 bits of a float32, 128 for each power of 2 from 2^-24 to
2^40; smaller and larger scores count in the first and the last one."""
N_COUNTS = len(METRIC_COUNTS)
Layout = tuple[np.dtype[Any], tuple[int | str, ...]]
"""A dtype and a shape. Axes are fixed lengths, or names whose length must agree across arrays."""


@cache
def layout_of(table: Any) -> dict[str, Layout]:
    """Return the declared dtype and shape of each array field of a class."""
    layout = {}
    for name, hint in get_type_hints(table, include_extras=True).items():
        if hasattr(hint, "__metadata__"):  # Annotated[NDArray[type], *lengths]
            array, *lengths = get_args(hint)
            scalar = get_args(array)[-1]  # before NumPy 2.5, it is wrapped in `np.dtype[...]`
            layout[name] = np.dtype(*get_args(scalar) or [scalar]), tuple(lengths)
    return layout


@dataclass
class Table:
    """A table stored as column arrays. A `number` column contains proposal numbers."""

    @classmethod
    def empty(cls, n: int = 0, **lengths: int) -> Self:
        """Return `n` rows of zeros. `lengths` gives the named axes."""
        table: Any = cls  # mypy does not treat the class as hashable
        columns = {}
        for name, (dtype, (_, *axes)) in layout_of(table).items():
            shape = n, *(lengths[axis] if isinstance(axis, str) else axis for axis in axes)
            columns[name] = np.zeros(shape, dtype)
        return cls(**columns)

    def __len__(self) -> int:
        return len(next(iter(vars(self).values())))

    def take(self, rows: Array) -> Self:
        """Return the rows that a mask or an index selects."""
        return type(self)(**{name: column[rows] for name, column in vars(self).items()})

    def append(self, *more: Self) -> Self:
        """Return these rows followed by `more`."""
        parts = [vars(table) for table in (self, *more)]
        return type(self)(**{name: np.concatenate([p[name] for p in parts]) for name in parts[0]})

    def in_order(self) -> Self:
        """Return the rows in order of number."""
        number: Any = vars(self)["number"]
        is_sorted = bool((number[1:] >= number[:-1]).all())
        return self if is_sorted else self.take(np.argsort(number, kind="stable"))


@dataclass
class Proposals(Table):
    """Proposals that are pending, or whose decision is still spreading."""

    number: Annotated[Ints, "proposals"]
    """Number of the proposal in its run, from 0."""
    step: Annotated[Ints, "proposals"]
    proposer: Annotated[Ints, "proposals"]
    centroid: Annotated[Floats, "proposals", "features"]
    scale: Annotated[Floats, "proposals", "features"]
    is_true: Annotated[Mask, "proposals"]
    """Over half of the supporting flows were attacks."""
    family: Annotated[NDArray[np.int16], "proposals"]
    outcome: Annotated[NDArray[np.uint8], "proposals"]
    """An `Outcome`."""
    decided: Annotated[Ints, "proposals"]
    """Step of the decision, -1 before."""
    voters: Annotated[NDArray[np.int32], "proposals", "voters"]
    """Eligible voters in ascending order, with -1 for empty seats."""
    ballots: Annotated[NDArray[np.uint8], "proposals", "voters"]
    """A `Ballot` per seat."""
    known: Annotated[Mask, "proposals", 2, "informed"]
    """Nodes that have received the proposal, and its decision; see `network.dissemination`."""
    fresh: Annotated[Mask, "proposals", 2, "flooded"]
    """The part of `known` that nodes have not yet flooded to their neighbours."""
    due: Annotated[Mask, "proposals", "latency", 2, "informed"]
    """Updates in flight to each node. Row `t % latency` arrives at step t."""


@dataclass
class Signatures(Table):
    """Confirmed signatures that are on a blacklist or still spreading."""

    number: Annotated[Ints, "signatures"]
    """Number of the proposal that was confirmed, ascending."""
    proposer: Annotated[Ints, "signatures"]
    centroid: Annotated[Floats, "signatures", "features"]
    scale: Annotated[Floats, "signatures", "features"]
    covers: Annotated[Words, "signatures", "targets"]
    """Bit r: it matches reference flow r of this target."""


@dataclass
class Received(Table):
    """Signatures that nodes received in the previous step."""

    node: Annotated[Ints, "deliveries"]
    number: Annotated[Ints, "deliveries"]


@dataclass
class Nodes:
    """Node-local state. Each partition owns a slice of the rows."""

    detector: dict[str, Array]
    threshold: Annotated[Floats, "nodes"]
    recent: Annotated[Floats, "nodes", RECENT_FLOWS, "features"]
    """Ring buffer of each node's latest unflagged flows."""
    recent_count: Annotated[Ints, "nodes"]
    """Unflagged flows so far."""
    first_alarm: Annotated[Ints, "nodes"]
    """First step with a flagged flow, -1 is never."""

    def slice(self, first: int, last: int) -> Nodes:
        """Return views of rows `first` to `last - 1`, including any shared detector state."""
        n = len(self.threshold)
        return Nodes(
            {k: v[first * len(v) // n : -(-last * len(v) // n)] for k, v in self.detector.items()},
            *(getattr(self, f.name)[first:last] for f in fields(self)[1:]),
        )

    @classmethod
    def join(cls, parts: Sequence[Nodes]) -> Nodes:
        """Return the nodes of several partitions, in their order."""
        detector = {
            key: np.concatenate([part.detector[key] for part in parts]) for key in parts[0].detector
        }
        return cls(
            detector,
            *(np.concatenate([getattr(p, f.name) for p in parts]) for f in fields(cls)[1:]),
        )


@dataclass
class State:
    """The state of a batch between two steps. A checkpoint stores the state of one replicate.

    Except in tables, each replicate has the same number of rows along an array's first axis.
    """

    step: int
    """The step that comes next."""
    next_proposal: Annotated[Ints, "replicates"]
    nodes: Nodes
    up: Annotated[Mask, "nodes"]
    blacklist: Annotated[Ints, "nodes", "capacity"]
    """Ring buffer of each node's signature numbers, with -1 for empty slots."""
    blacklist_count: Annotated[Ints, "nodes"]
    """Signatures received so far."""
    received: Received
    reputation: Annotated[Doubles, "nodes", 2]
    """Beta counts of agreement and disagreement with decisions."""
    ready_step: Annotated[Ints, "nodes"]
    """First step at which a node may propose again."""
    awake: Annotated[Mask, "nodes"]
    """Whether a node's malicious behaviour is active. Always true unless the adversary is `sleeper`."""
    infected: Annotated[Ints, "replicates", "worms", "nodes"]
    """Step in which each worm infected a node of the replicate, -1 is never."""
    position: Annotated[NDArray[np.int32], "cells", 2]
    """Row and column of each node on the torus. Empty if the topology is not spatial."""
    due_messages: Annotated[Ints, "replicates", "latency", "nodes"]
    """Messages in flight to each node, indexed like `Proposals.due`."""
    proposals: Proposals
    """Sorted by number, like `signatures`."""
    signatures: Signatures
    first_flag: Annotated[Ints, "replicates", "targets"]
    """First step that flagged a flow of each target, -1 is never."""
    first_confirmation: Annotated[Ints, "replicates", "targets"]
    first_immunity: Annotated[Ints, "replicates", "targets"]
    immune: Annotated[Doubles, "replicates", "targets"]
    """Share of honest nodes that are immune against each target."""
    totals: Annotated[Ints, "replicates", N_COUNTS]
    """Sums of the metric counts from `metrics.from_step` on, in the order of METRIC_COUNTS."""
    histogram: Annotated[Ints, "replicates", 2, SCORE_BINS]
    """Scores of benign and of attack flows at honest nodes, since `from_step`."""

    def split(self) -> list[dict[str, Array]]:
        """Return each replicate's standalone state in `to_arrays` format. Arrays may be views."""
        arrays, n_replicates = self.to_arrays(), len(self.next_proposal)
        n_nodes, step = len(self.up) // n_replicates, arrays.pop("step")
        states: list[dict[str, Array]] = [{"step": step} for _ in range(n_replicates)]
        indices = np.arange(n_replicates + 1)
        for name, values in arrays.items():
            rows, number = values, arrays.get(name.partition(".")[0] + ".number")  # tables only
            if number is None:
                edges = indices * (len(values) // n_replicates)
            else:
                replicate = number >> RUN_BITS
                if (replicate[1:] < replicate[:-1]).any():
                    order = np.argsort(replicate, kind="stable")
                    replicate, rows = replicate[order], values[order]
                edges = np.searchsorted(replicate, indices)
            if name in NODES | NUMBERS:
                rows = _shift_ids(name, rows, -np.repeat(indices[:-1], np.diff(edges)), n_nodes)
            for part, (first, last) in zip(states, pairwise(edges.tolist()), strict=True):
                part[name] = rows[first:last]
        return states

    @classmethod
    def join(cls, states: Sequence[State]) -> State:
        """Combine the states of several replicates at the same step into a batch."""
        if len(states) == 1:
            return states[0]
        parts, n_nodes = [state.to_arrays() for state in states], len(states[0].up)
        joined = {"step": parts[0].pop("step")}
        for name in parts[0]:
            rows = [part[name] for part in parts]
            if name in NODES | NUMBERS:
                rows = [
                    _shift_ids(name, rows[replicate], replicate, n_nodes)
                    for replicate in range(len(parts))
                ]
            joined[name] = np.concatenate(rows)
        return cls.from_arrays(joined)

    def to_arrays(self) -> dict[str, Array]:
        """Return the state as named arrays, nested names joined by dots."""
        return dict(_flatten("", self))

    @classmethod
    def from_arrays(cls, arrays: dict[str, Array]) -> State:
        """Rebuild a state from the output of `to_arrays`."""
        parts: dict[str, dict[str, Any]] = {"nodes.detector": {}}
        for name, array in arrays.items():
            part, _, field = name.rpartition(".")
            parts.setdefault(part, {})[field] = array
        whole = parts[""] | {
            "step": int(arrays["step"]),
            "nodes": Nodes(detector=parts["nodes.detector"], **parts["nodes"]),
            "received": Received(**parts["received"]),
            "proposals": Proposals(**parts["proposals"]),
            "signatures": Signatures(**parts["signatures"]),
        }
        return cls(**whole)  # type: ignore[arg-type]


NODES = {"received.node", "proposals.proposer", "proposals.voters", "signatures.proposer"}
"""Arrays that contain node indices."""
NUMBERS = {"received.number", "proposals.number", "signatures.number", "blacklist"}
"""Arrays that contain proposal numbers."""


def _shift_ids(name: str, values: Array, offset: Array | int, n_nodes: int) -> Array:
    """Shift node indices or proposal numbers by `offset` replicates.

    `offset` is a scalar or has one value per row. The sentinel -1 is unchanged.
    """
    unit = n_nodes if name in NODES else 1 << RUN_BITS
    shift = np.reshape(offset, (-1, *[1] * (values.ndim - 1))) * unit
    return np.where(values < 0, values, values + shift).astype(values.dtype)


def _flatten(name: str, value: Any) -> Iterator[tuple[str, Array]]:
    """Yield the arrays of a state with dotted names."""
    if isinstance(value, int):
        yield name, np.array(value, dtype=np.int64)
    elif isinstance(value, np.ndarray):
        yield name, value
    else:
        parts = value if isinstance(value, dict) else vars(value)
        for key, part in parts.items():
            yield from _flatten(f"{name}.{key}" if name else key, part)
