"""Worms: attacks that spread from infected nodes to their neighbours.

An infectious node infects each susceptible neighbour independently with the same probability: the chain
binomial model of Reed and Frost (Abbey, "An examination of the Reed-Frost theory of epidemics", 1952)
on a graph. On the complete graph, with nodes infectious for one step, it is exactly that.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from quorumlab.sim_core.built_in.engine.arrays import Ints, Mask
from quorumlab.sim_core.built_in.engine.philox import UNIT, WORDS, fill_words
from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.settings.traffic import Campaign
from quorumlab.sim_core.built_in.engine.topology import Neighbours


def seed_worms(config: NetworkConfig, streams: Streams) -> Ints:
    """Return the infection step of each worm's initial nodes, and -1 for all other nodes.

    Shape `[n_campaigns, n_nodes]`, or `[0, n_nodes]` where no campaign is a worm. Each worm takes
    its `first_infected` nodes from a random order of all nodes, joined or not; a larger number
    contains a smaller one.
    """
    n_nodes, campaigns = config.simulation.nodes, _campaigns(config)
    worms = dict(_worms(config))
    infected = np.full((len(campaigns) if worms else 0, n_nodes), -1, dtype=np.int64)
    if worms:
        sort_key = streams.words("worm", n_nodes, len(campaigns))
        for c, worm in worms.items():
            order = np.argsort(sort_key[:, c], kind="stable")
            infected[c, order[: worm.first_infected]] = worm.start
    return infected


def infected_now(config: NetworkConfig, infected: Ints, step: int) -> Mask:
    """Return which nodes are infected (and infectious) `[..., n_campaigns, n_nodes]`.

    An infection lasts for `infectious_steps`, or until the campaign ends.
    """
    now = (infected >= 0) & (infected <= step)
    for c, worm in _worms(config):
        if worm.infectious_steps is not None:
            now[..., c, :] &= step < infected[..., c, :] + worm.infectious_steps
        if step >= worm.start + worm.duration:
            now[..., c, :] = False
    return now


def spread_worms(
    config: NetworkConfig,
    streams: Streams,
    neighbours: Neighbours,
    infected: Ints,
    up: Mask,
    immune: Mask,
    step: int,
) -> None:
    """Record new infections in `infected` `[n_campaigns, n_nodes]`, effective from the next step.

    A node that is up, not immune `[n_nodes, n_campaigns or more]` and was never infected stays healthy
    with probability (1 - transmission)^k, k being its neighbours that are up and infectious.
    """
    now = infected_now(config, infected, step)
    if not (now & up).any():
        return
    words = np.empty((len(up), 1, WORDS, len(infected)), dtype=np.uint32)
    fill_words(words, 0, step + 1, *streams.key("worm"))
    for c, worm in _worms(config):
        risk = 1 - (1 - worm.transmission) ** neighbours.count(now[c] & up)
        newly_infected = (infected[c] < 0) & up & ~immune[:, c] & (words[:, 0, 0, c] * UNIT < risk)
        infected[c, newly_infected] = step + 1


def _campaigns(config: NetworkConfig) -> tuple[Campaign, ...]:
    campaigns: tuple[Campaign, ...] = getattr(config.traffic, "campaigns", ())
    return campaigns


def _worms(config: NetworkConfig) -> Iterator[tuple[int, Campaign]]:
    """Yield number and configuration of each campaign that is a worm."""
    return ((c, w) for c, w in enumerate(_campaigns(config)) if w.spread == "worm")
