"""Synthetic traffic: services, campaigns, drift and the day."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np
import pytest

from quorumlab.sim_core.built_in.engine.random_streams import Streams
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.built_in.engine.settings.traffic import ATTACK_FAMILIES
from quorumlab.sim_core.built_in.engine.traffic import make_traffic
from quorumlab.sim_core.built_in.engine.traffic.profiles import (
    FAMILY_CARRIER,
    FAMILY_SHIFT,
    FEATURES,
    LOCATION,
    RATIOS,
    SCALE,
    SERVICE_MEAN,
    SERVICES,
)

NO_RATIOS = [i for i in range(len(FEATURES)) if i not in RATIOS]
"""Features that are not clipped to 0 and 1."""


@pytest.fixture
def source(make_config: Callable[..., NetworkConfig]) -> Callable[..., Any]:
    """Return a function from campaigns to traffic over many nodes with many flows."""

    def make(*campaigns: dict[str, Any], nodes: int = 60, flows: int = 100, **settings: Any) -> Any:
        config = make_config(
            simulation={"nodes": nodes, "flows_per_node": flows},
            traffic={"campaigns": list(campaigns), **settings},
        )
        return make_traffic(config, Streams(1, 0))

    return make


def campaign(family: str = "ddos", **more: Any) -> dict[str, Any]:
    """Return a campaign of the steps 3 to 6."""
    return {"family": family, "start": 3, "duration": 4, **more}


def test_campaign_hits_its_share_of_nodes_and_flows_in_its_steps(source: Any):
    traffic = source(campaign(node_share=0.4, flow_share=0.3), nodes=400)
    attacked = np.stack([traffic.draw(step).y > 0 for step in range(10)])
    assert attacked.any(axis=(1, 2)).tolist() == [False] * 3 + [True] * 4 + [False] * 3
    hit = attacked[3:7].any(axis=2)
    assert (hit == hit[0]).all(), "the same nodes in each step"
    assert hit[0].mean() == pytest.approx(0.4, abs=0.07)
    assert attacked[3:7, hit[0]].mean() == pytest.approx(0.3, abs=0.01)


def test_campaigns_at_the_same_time_have_their_shares(source: Any):
    traffic = source(campaign("ddos", flow_share=0.3), campaign("worm", flow_share=0.2))
    y = np.stack([traffic.draw(step).y for step in range(3, 7)])
    for family, share in (("ddos", 0.3), ("worm", 0.2)):
        label = ATTACK_FAMILIES.index(family) + 1
        assert (y == label).mean() == pytest.approx(share, abs=0.01)


@pytest.mark.parametrize("family", ATTACK_FAMILIES)
def test_attacks_have_the_label_and_the_shift_of_their_family(source: Any, family: str):
    traffic = source(campaign(family, flow_share=1.0, intensity=0.5))
    flows = traffic.draw(3)
    assert (flows.y == traffic.families.index(family) + 1).all()
    carrier = SERVICE_MEAN[SERVICES.index(FAMILY_CARRIER[family])]
    expected = (carrier + 0.5 * np.array(FAMILY_SHIFT[family]) - LOCATION) / SCALE
    found = flows.x.reshape(-1, len(FEATURES)).mean(axis=0)
    assert found[NO_RATIOS] == pytest.approx(expected[NO_RATIOS], abs=0.03)
    references = traffic.references()[0].mean(axis=0)
    assert references[NO_RATIOS] == pytest.approx(expected[NO_RATIOS], abs=0.3)


def test_campaigns_change_no_bit_of_benign_flows(source: Any):
    quiet, loud = source(), source(campaign(flow_share=0.4), campaign("beacon", start=2))
    for step in range(8):
        flows = loud.draw(step)
        benign = flows.y == 0
        assert quiet.draw(step).x[benign].tobytes() == flows.x[benign].tobytes()
    assert quiet.warmup().tobytes() == loud.warmup().tobytes()


def test_ratios_stay_between_0_and_1(source: Any):
    traffic = source(campaign("port_scan", flow_share=0.5, intensity=5.0))
    for x in (traffic.draw(3).x, traffic.warmup()):
        ratios = (x.astype(float) * SCALE + LOCATION)[..., list(RATIOS)]
        assert ratios.min() >= -1e-6
        assert ratios.max() <= 1 + 1e-6


@pytest.mark.parametrize(("alpha", "low", "high"), [(0.05, 0.85, 1.0), (1e4, 0.15, 0.3)])
def test_small_alpha_gives_each_node_one_service_and_a_large_one_all(
    source: Any, alpha: float, low: float, high: float
):
    origin = source(mixture_alpha=alpha).draw(0).origin
    shares = np.stack([(origin == service).mean(axis=1) for service in range(len(SERVICES))])
    assert low <= shares.max(axis=0).mean() <= high
    assert (shares.mean(axis=1) > 0.05).all(), "over all nodes every service occurs"


def test_warmup_has_the_distribution_of_each_nodes_benign_flows(source: Any):
    traffic = source(nodes=20, flows=2_000, warmup_flows=2_000)
    found = traffic.warmup().mean(axis=1)
    assert found == pytest.approx(traffic.draw(0).x.mean(axis=1), abs=0.15)


def test_records_have_bytes_and_few_attackers_per_campaign(source: Any):
    traffic = source(campaign(flow_share=0.5), campaign("worm", flow_share=0.3))
    flows = traffic.draw(3)
    node, flow = (index.ravel() for index in np.indices(flows.y.shape))
    records = traffic.describe(3, flows, node, flow)
    n_bytes = 10.0 ** (flows.x[..., 0].ravel().astype(float) * SCALE[0] + LOCATION[0])
    np.testing.assert_allclose(records.bytes_transferred, n_bytes, rtol=1e-6, atol=0.5)
    y = flows.y.ravel()
    clients, *attackers = (set(records.source_ip[y == k].tolist()) for k in np.unique(y))
    assert [len(addresses) for addresses in attackers] == [16, 16]
    assert len(clients) > 1_000
    assert len(clients.union(*attackers)) == len(clients) + 32


def test_drift_moves_each_feature_of_a_node_in_one_direction(source: Any):
    plain, drifting = source(flows=40), source(flows=40, drift=2.0)
    for step in (0, 250, 1_000):
        shift = (drifting.draw(step).x - plain.draw(step).x)[..., NO_RATIOS]
        assert np.abs(shift) == pytest.approx(2.0 * step / 1_000, abs=1e-5)
    per_node = np.sign(shift).mean(axis=1)
    assert (np.abs(per_node) == 1).all(), "all flows of a node drift alike"
    assert 0.3 < (per_node > 0).mean() < 0.7, "nodes and features go up or down"


def test_day_moves_volumes_up_and_down_once_a_day(source: Any):
    plain, daily, steps = source(flows=10), source(flows=10, day_amplitude=0.5), range(0, 1_500, 60)
    shift = np.stack([daily.draw(t).x - plain.draw(t).x for t in steps]).mean(axis=(1, 2))
    expected = 0.5 * np.sin(2 * np.pi * np.arange(25) / 24)
    for name in ("log10_bytes_out", "log10_bytes_in", "log10_packets"):
        assert shift[:, FEATURES.index(name)] == pytest.approx(expected, abs=1e-5)
    assert not shift[:, FEATURES.index("log10_duration")].any()


def test_worm_hits_infected_nodes_and_changes_no_benign_flow(source: Any):
    traffic = source(campaign("worm", spread="worm", flow_share=0.5), nodes=8)
    nobody = np.zeros((1, 8), dtype=bool)
    some = nobody.copy()
    some[0, [1, 5]] = True
    quiet, hit = traffic.draw(3, infected=nobody), traffic.draw(3, infected=some)
    assert not quiet.y.any()
    assert np.flatnonzero(hit.y.any(axis=1)).tolist() == [1, 5]
    assert (hit.y[[1, 5]] > 0).mean() == pytest.approx(0.5, abs=0.1)
    assert quiet.x[hit.y == 0].tobytes() == hit.x[hit.y == 0].tobytes()
    assert not traffic.draw(7, infected=some).y.any(), "the campaign is over"


def test_gaussian_flows_are_standard_normal_and_attacks_shifted(
    make_config: Callable[..., NetworkConfig],
):
    attack = campaign("beacon", flow_share=0.5, intensity=2.5)
    config = make_config(
        simulation={"nodes": 50, "flows_per_node": 400},
        traffic={"kind": "gaussian", "features": 3, "campaigns": [attack]},
    )
    flows = make_traffic(config, Streams(2, 0)).draw(3)
    for x, mean in ((flows.x[flows.y == 0], 0), (flows.x[flows.y > 0], 2.5)):
        assert x.mean(axis=0) == pytest.approx(mean, abs=4 / np.sqrt(len(x)))
        assert x.var(axis=0) == pytest.approx(1, abs=4 * np.sqrt(2 / len(x)))
