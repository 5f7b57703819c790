"""The network of a run after any step: behaviour, activity and trust of nodes, and what they block.

The ledger does not store node states, so the run is simulated again. Each step that is shown is compared
with its digests in the ledger, so the page cannot silently show another run.
"""

from __future__ import annotations

import threading
from dataclasses import dataclass
from functools import partial
from typing import Any

import altair as alt
import networkx as nx
import numpy as np
import pandas as pd
import streamlit as st
from sqlalchemy import select

from quorumlab.dashboard import components as ui
from quorumlab.dashboard.queries import open_ledger
from quorumlab.flows.cli.commands.inspect import spec_of
from quorumlab.sim_core.built_in.engine.adversaries import joined_nodes
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import BLOCKS, EXPERIMENT_RUNS, RUNS
from quorumlab.sim_core.runs.simulate import RunSpec
from quorumlab.sim_core.text.escaping import for_markdown

MAX_NODES = 500
MAX_LINKS = 4_000
"""Larger networks are drawn with an evenly spaced sample of their links."""
TRUSTED = 0.5
"""Mean reputation below which a node is anomalous: most of its votes were against the decision."""
GREY = "#7f7f7f"
BEHAVIOURS = {
    "honest": ("#0b7fc4", "circle"),
    "lying": ("#d55e00", "diamond"),
    "down": (GREY, "cross"),
    "not joined": ("#56b4e9", "square"),
}
"""Colour and shape of nodes, which colour-blind people can tell apart, on light and dark."""
DELAYS = (0.2, 0.5, 1.0, 2.0, 5.0)
ACTIVITIES = {
    "active": "proposed or voted",
    "idle": "up, did neither",
    "anomalous": "reputation < 0.5",
    "failed": "down",
}
LEGEND = "Larger nodes block more signatures, fainter ones are trusted less."


@dataclass(frozen=True)
class Snapshot:
    """The network after a step."""

    digests: bytes
    """Digests of the step's ledger entries."""
    nodes: pd.DataFrame
    """node, behaviour, activity, reputation, blocks, x, y."""
    links: pd.DataFrame
    """x, y, x2, y2."""
    n_links: int
    blocked: pd.DataFrame
    """signature, proposer, nodes, share."""


class Replay:
    """Simulates one run step by step; may be used from several threads."""

    def __init__(self, spec: RunSpec) -> None:
        config: Any = spec.config
        self._start = partial(SimulatedNetwork, config, seed=spec.seed, replicates=[spec.replicate])
        self._lock = threading.Lock()
        self._network = self._start()
        self._places: np.ndarray[Any, Any] | None = None

    def after(self, step: int) -> Snapshot:
        """Return the network after a step. An earlier one is simulated from the start."""
        with self._lock:
            if self._network.state.step > step + 1:
                self._network = self._start()
            while self._network.state.step <= step:
                self._network.step()
            network = self._network
            links = _links(self._network)
            if self._places is None:
                self._places = _place(len(network.malicious), links)
            drawn = links[:: max(1, -(-len(links) // MAX_LINKS))]
            ends = np.hstack([self._places[drawn[:, 0]], self._places[drawn[:, 1]]])
            return Snapshot(
                b"".join(network.digests[0]),
                _nodes(network).assign(x=self._places[:, 0], y=self._places[:, 1]),
                pd.DataFrame(ends, columns=["x", "y", "x2", "y2"]),
                len(links),
                _blocked(network),
            )


def show() -> None:
    """Show the page."""
    st.title("Network")
    name = ui.choose_experiment()
    run = ui.choose_run(name) if name else None
    if name is None or run is None:
        return
    try:
        replay = _replay(run["run"], name)
    except UserError as error:
        st.info(for_markdown(str(error)))
        return
    last = int(run["steps"]) - 1
    with st.container(horizontal=True, vertical_alignment="bottom"):
        is_playing = st.toggle("Play", key="play", disabled=last == 0)
        delay = st.select_slider("Seconds per step", DELAYS, 1.0, key="delay", width=220)
    st.fragment(_steps, run_every=delay if is_playing else None)(replay, name, run["run"], last)


@st.cache_resource(show_spinner=False, ttl=3600, max_entries=8)
def _replay(key: str, name: str) -> Replay:
    with open_ledger(ui.workspace().folder) as ledger:
        return replay_of(ledger, key, name)


def _steps(replay: Replay, name: str, key: str, last: int) -> None:
    """Show the selected step. During playback, advance on each refresh."""
    state = st.session_state
    place = f"step of {key}"
    state.setdefault(place, last)
    if state.get("play"):
        state[place] = (state[place] + 1) % (last + 1)
    step = int(st.slider("Step", 0, last, key=place)) if last else 0
    found = replay.after(step)
    counts = found.nodes["activity"].value_counts()
    with st.container(horizontal=True):
        for activity, meaning in ACTIVITIES.items():
            ui.tile(activity.capitalize(), str(counts.get(activity, 0)), meaning)
        ui.tile("Links", f"{found.n_links:,}", f"{len(found.links):,} are drawn")
        ui.tile("Blocked signatures", str(len(found.blocked)), "by any node")
    behaviours = found.nodes["behaviour"].value_counts().items()
    counted = ", ".join(f"{n} {behaviour}" for behaviour, n in behaviours)
    caption = f"Step {step}: {counted}. {LEGEND}"
    ui.show_chart(draw_network(found.nodes, found.links), caption, key="network")
    if ui.query(recorded_digests, name, key, step) != found.digests:
        st.error("This step does not match its hash in the ledger. Run `quorumlab verify`.")
    nodes, blocked = st.columns(2)
    with nodes:
        st.subheader("Nodes")
        ui.show_table(found.nodes.drop(columns=["x", "y"]), "Nodes", key="nodes")
    with blocked:
        st.subheader("Blocked signatures")
        share = st.column_config.ProgressColumn(format="percent", min_value=0, max_value=1)
        ui.show_table(found.blocked, "Blocked signatures", key="blocked", share=share)


def draw_network(nodes: pd.DataFrame, links: pd.DataFrame) -> alt.LayerChart | alt.FacetChart:
    """Return nodes by behaviour: larger the more they block, fainter the less they are trusted.

    Args:
        nodes: node, behaviour, activity, reputation, blocks, x, y.
        links: x, y, x2, y2.
    """
    hidden: dict[str, Any] = {"axis": None, "scale": alt.Scale(zero=False, nice=False, padding=16)}
    place = {"x": alt.X("x:Q", **hidden), "y": alt.Y("y:Q", **hidden)}
    thin = 0.8 if len(links) < 500 else 0.3
    lines = alt.Chart(links).mark_rule(color=GREY, strokeWidth=thin, opacity=0.6)
    legend = alt.Legend(title=None, orient="bottom")
    colours, shapes = (
        alt.Scale(domain=list(BEHAVIOURS), range=styles)
        for styles in zip(*BEHAVIOURS.values(), strict=True)
    )
    points = alt.Chart(nodes).mark_point(filled=True).encode(
        color=alt.Color("behaviour:N", scale=colours, legend=legend),
        shape=alt.Shape("behaviour:N", scale=shapes, legend=legend),
        size=alt.Size("blocks:Q", scale=alt.Scale(domain=[0, 8], range=[130, 700], clamp=True), legend=None),
        opacity=alt.Opacity("reputation:Q", scale=alt.Scale(domain=[0, 1], range=[0.4, 1]), legend=None),
        tooltip=["node", "behaviour", "activity", "reputation", "blocks"],
        **place,
    )  # fmt: skip
    layers = [lines.encode(x2="x2:Q", y2="y2:Q", **place), points]
    if len(nodes) <= 60:
        layers.append(alt.Chart(nodes).mark_text(dy=-14, color=GREY).encode(text="node:N", **place))
    return alt.layer(*layers, height=480)


def replay_of(ledger: Ledger, run_key: str, name: str) -> Replay:
    """Return a replay of a run.

    Raises:
        UserError: the network is too large, or the model or its data have changed since.
    """
    spec = spec_of(ledger, run_key, [name]).resolved()
    if not isinstance(spec.config, NetworkConfig):
        raise UserError("This page shows simulated networks only.")
    if spec.config.simulation.nodes > MAX_NODES:
        raise UserError(f"This page shows networks of up to {MAX_NODES} nodes.")
    return Replay(spec)


def recorded_digests(ledger: Ledger, name: str, run_key: str, step: int) -> bytes | None:
    """Return the digests of a step of an experiment's run."""
    wanted = select(BLOCKS.c.digests).join(RUNS, RUNS.c.id == BLOCKS.c.run)
    links = EXPERIMENT_RUNS.c
    wanted = wanted.join(EXPERIMENT_RUNS, links.run == RUNS.c.id).where(links.experiment == name)
    with ledger.reading() as connection:
        return connection.execute(
            wanted.where(RUNS.c.run_key == run_key, BLOCKS.c.step == step)
        ).scalar_one_or_none()


def _links(network: SimulatedNetwork) -> np.ndarray[Any, Any]:
    """Return each link once `[n, 2]`."""
    found = network.topologies[0].neighbours(network.state.position)
    if not found.indptr.size:  # every node is linked to every other
        return np.column_stack(np.triu_indices(network.n_nodes, 1))
    node = np.repeat(np.arange(network.n_nodes), np.diff(found.indptr))
    pairs = np.column_stack([node, found.indices])
    return pairs[node < found.indices]


def _place(n_nodes: int, links: np.ndarray[Any, Any]) -> np.ndarray[Any, Any]:
    """Return node positions `[n_nodes, 2]`."""
    graph: Any = nx.Graph()
    graph.add_nodes_from(range(n_nodes))
    graph.add_edges_from(links.tolist())
    is_dense = len(links) > MAX_LINKS or nx.density(graph) > 0.9
    found = nx.circular_layout(graph) if is_dense else nx.spring_layout(graph, seed=1)
    return np.array([found[node] for node in range(n_nodes)])


def _nodes(network: SimulatedNetwork) -> pd.DataFrame:
    state = network.state
    malicious = network.malicious
    joined = joined_nodes(network.config, malicious, state.step - 1)
    reputation = state.reputation[:, 0] / state.reputation.sum(axis=1)
    is_active = np.zeros(len(malicious), dtype=bool)
    for kind, column in (("proposal", "proposer"), ("support", "node"), ("vote", "node")):
        is_active[network.entries[kind][column]] = True
    behaviour = np.select(
        [~joined, ~state.up, malicious & state.awake], ["not joined", "down", "lying"], "honest"
    )
    activity = np.select(
        [~state.up, reputation < TRUSTED, is_active], ["failed", "anomalous", "active"], "idle"
    )
    return pd.DataFrame(
        {
            "node": np.arange(len(malicious)),
            "behaviour": behaviour,
            "activity": activity,
            "reputation": reputation.round(3),
            "blocks": (state.blacklist >= 0).sum(axis=1),
        }
    )


def _blocked(network: SimulatedNetwork) -> pd.DataFrame:
    """Return the signatures that nodes block, the most widely blocked first."""
    state = network.state
    proposers = dict(zip(state.signatures.number, state.signatures.proposer, strict=True))
    numbers, counts = np.unique(state.blacklist[state.blacklist >= 0], return_counts=True)
    columns = {
        "signature": numbers,
        "proposer": [proposers[number] for number in numbers],
        "nodes": counts,
        "share": counts / len(state.blacklist),
    }
    table = pd.DataFrame(columns)
    return table.sort_values(["nodes", "signature"], ascending=[False, True], ignore_index=True)
