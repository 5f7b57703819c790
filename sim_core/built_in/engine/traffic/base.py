"""The interface of traffic sources."""

from __future__ import annotations

from dataclasses import dataclass
from ipaddress import IPv4Address
from typing import Any, Protocol

import numpy as np
from numba import njit
from numpy.typing import NDArray

TCP, UDP, ICMP = 6, 17, 1
STEP_MILLISECONDS = 60_000
REFERENCE_FLOWS = 64


@dataclass(frozen=True)
class Flows:
    """One step's flows for a range of nodes starting at `first`."""

    x: NDArray[np.float32]
    """Features `[n_nodes, n_flows, n_features]`, in standard deviations of benign traffic."""
    y: NDArray[np.int16]
    """Ground truth `[n_nodes, n_flows]`: 0 benign, k >= 1 attack family k."""
    origin: NDArray[np.int32]
    """Row of the source's own table that each flow was made from `[n_nodes, n_flows]`."""
    first: int = 0
    """Number of the node of row 0."""

    @property
    def by_feature(self) -> NDArray[np.float32]:
        """The features as a contiguous array `[n_nodes, n_features, n_flows]`."""
        return np.ascontiguousarray(self.x.transpose(0, 2, 1))

    @classmethod
    def empty(cls, n_nodes: int, n_flows: int, n_features: int) -> Flows:
        """Allocate an uninitialised buffer of flows, in feature-major memory order."""
        x = np.empty((n_nodes, n_features, n_flows), dtype=np.float32).transpose(0, 2, 1)
        shape = n_nodes, n_flows
        return cls(x, np.zeros(shape, dtype=np.int16), np.zeros(shape, dtype=np.int32))

    def of(self, first: int, last: int) -> Flows:
        """Return a view of this buffer for nodes `first` to `last - 1`."""
        n_nodes = last - first
        return Flows(self.x[:n_nodes], self.y[:n_nodes], self.origin[:n_nodes], first)


@dataclass(frozen=True)
class FlowRecords:
    """Selected flows as a network monitor would log them."""

    timestamp: NDArray[np.int64]
    """Milliseconds since the run began (one step is a minute), or since 1970 if the file has dates."""
    source_ip: NDArray[np.uint32]
    destination_ip: NDArray[np.uint32]
    bytes_transferred: NDArray[np.int64]
    protocol: NDArray[np.uint8]
    """IANA protocol number."""


@dataclass(frozen=True)
class Target:
    """An attack to detect: a campaign, or an attack family in a replayed file."""

    name: str
    family: int
    start: int
    duration: int | None
    """Length in steps. None means until the end of the run."""


class Traffic(Protocol):
    """A source of flows; a pure function of configuration, streams and step."""

    @property
    def feature_names(self) -> tuple[str, ...]:
        """Names of the features, in the order of the last axis of `Flows.x`."""

    @property
    def families(self) -> tuple[str, ...]:
        """Names of the attack families; label k is `families[k - 1]`."""

    @property
    def targets(self) -> tuple[Target, ...]:
        """The attacks to detect."""

    @property
    def protocols(self) -> NDArray[np.uint8]:
        """IANA protocol number of each row that `Flows.origin` may name."""

    def warmup(self, first: int = 0, last: int | None = None) -> NDArray[np.float32]:
        """Return benign flows `[n_nodes or 1, n_warmup, n_features]` for detector and threshold.

        Covers nodes `first` to `last - 1`, by default all. A single row is shared by all nodes.
        """

    def draw(
        self,
        step: int,
        first: int = 0,
        last: int | None = None,
        *,
        infected: NDArray[np.bool_] | None = None,
        into: Flows | None = None,
    ) -> Flows:
        """Return one step's flows for nodes `first` to `last - 1`.

        Args:
            step: The step, from 0.
            first: First node.
            last: End of the node range (exclusive). Defaults to the number of nodes.
            infected: Which of these nodes each campaign has infected `[n_campaigns, n_nodes]`, read
                for campaigns that spread as worms only.
            into: Optional buffer for at least as many nodes. It is overwritten, and the result is a
                view of it.
        """

    def references(self) -> NDArray[np.float32]:
        """Return reference flows for measuring immunity `[n_targets, 64, n_features]`."""

    def describe(
        self, step: int, flows: Flows, rows: NDArray[Any], columns: NDArray[Any]
    ) -> FlowRecords:
        """Return the records of `flows` at `(rows, columns)`; node `flows.first + row` saw them."""


@njit(inline="always")
def mix(state: Any, part: Any) -> Any:
    """Mix `part` into a 64-bit hash state (SplitMix64, Steele, Lea and Flood 2014)."""
    state = state + part + np.uint64(0x9E3779B97F4A7C15)
    state = (state ^ (state >> np.uint64(30))) * np.uint64(0xBF58476D1CE4E5B9)
    state = (state ^ (state >> np.uint64(27))) * np.uint64(0x94D049BB133111EB)
    return state ^ (state >> np.uint64(31))


def scramble(*parts: NDArray[Any] | int) -> NDArray[np.uint64]:
    """Return 64 well mixed bits per entry of the broadcast parts (SplitMix64, Steele et al. 2014).

    >>> int(scramble(np.array([1]), 2)[0]) == int(scramble(np.array([1]), 2)[0])
    True
    """
    state = np.zeros(1, dtype=np.uint64)
    with np.errstate(over="ignore"):
        for part in parts:
            state = mix.py_func(state, np.asarray(part, dtype=np.uint64))
    return state


def address(base: str, offset: NDArray[Any]) -> NDArray[np.uint32]:
    """Return IPv4 addresses `base + offset` as integers.

    >>> hex(int(address("10.0.0.0", np.array([258]))[0]))
    '0xa000102'
    """
    return (np.uint64(int(IPv4Address(base))) + np.asarray(offset, dtype=np.uint64)).astype(
        np.uint32
    )
