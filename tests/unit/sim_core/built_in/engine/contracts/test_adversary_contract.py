"""What every adversary does, in every setting that is a choice."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from hypothesis.extra import numpy as hnp

from quorumlab.sim_core.built_in.engine.adversaries import Ballot, make_adversary
from quorumlab.sim_core.built_in.engine.settings.protocol import SignatureConfig
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from quorumlab.sim_core.built_in.engine.traffic.base import Flows
from tests.support.network.cases import name_of, small_config, variants

every_setting = pytest.mark.parametrize("settings", list(variants("adversary")), ids=name_of)


def network_of(settings: Any, **changes: Any) -> SimulatedNetwork:
    """Return a small network with this adversary; the kind `none` takes no changes."""
    changes = changes if settings.kind != "none" else {}
    return SimulatedNetwork(small_config(adversary=settings.model_dump() | changes), seed=1)


@every_setting
@given(data=st.data())
def test_liars_choose_among_their_own_flows_each_on_its_own(settings: Any, data: Any):
    """`supporting_flows` leaves its arguments alone, and a row depends on that row only."""
    shape = data.draw(st.tuples(st.integers(0, 5), st.integers(1, 14)))
    flagged = data.draw(hnp.arrays(np.bool_, shape))
    scores = hnp.arrays(np.float32, shape, elements=st.floats(0, 100, width=32))
    detection = {
        "support": flagged & data.draw(hnp.arrays(np.bool_, shape)),
        "score": data.draw(scores),
        "flagged": flagged,
    }
    config = SignatureConfig(min_support=data.draw(st.integers(1, 6)))
    adversary = make_adversary(small_config(adversary=settings.model_dump()))
    kept = [values.tobytes() for values in detection.values()]
    chosen = adversary.supporting_flows(**detection, config=config)
    assert [values.tobytes() for values in detection.values()] == kept
    assert (chosen.shape, chosen.dtype) == (shape, np.bool_)
    for row in range(len(chosen)):
        alone = {name: values[row : row + 1] for name, values in detection.items()}
        assert (adversary.supporting_flows(**alone, config=config)[0] == chosen[row]).all()


@every_setting
@given(data=st.data())
def test_each_ballot_follows_from_its_own_question_alone(settings: Any, data: Any):
    """`ballots` leaves its arguments alone, and a ballot depends on its own entries only."""
    n = data.draw(st.integers(0, 12))
    own = data.draw(hnp.arrays(np.bool_, n))
    opinion = data.draw(hnp.arrays(np.uint8, n, elements=st.integers(1, 3)))
    uniforms = hnp.arrays(np.float64, n, elements=st.floats(0, 1, exclude_max=True))
    known = {
        "own": own,
        "by_malicious": own | data.draw(hnp.arrays(np.bool_, n)),
        "uniforms": data.draw(uniforms),
    }
    adversary = make_adversary(small_config(adversary=settings.model_dump()))
    kept = [values.tobytes() for values in (opinion, *known.values())]
    ballots = adversary.ballots(opinion, **known)
    assert [values.tobytes() for values in (opinion, *known.values())] == kept
    assert (ballots.shape, ballots.dtype) == (opinion.shape, np.uint8)
    assert set(ballots.tolist()) <= set(Ballot)
    order = np.array(data.draw(st.permutations(range(n))), dtype=np.int64)
    moved = {name: values[order] for name, values in known.items()}
    assert adversary.ballots(opinion[order], **moved).tolist() == ballots[order].tolist()


@every_setting
def test_everyone_but_the_metrics_is_blind_to_the_truth(settings: Any):
    """The same flows under other labels are flagged, proposed, voted and decided alike."""
    seeing, fooled = (network_of(settings, share=0.4) for _ in range(2))
    draw = fooled.traffic.draw

    def lie(*args: Any, **kwargs: Any) -> Flows:
        flows = draw(*args, **kwargs)
        return replace(flows, y=(1 - np.minimum(flows.y, 1)).astype(np.int16))

    fooled.traffic.draw = lie  # type: ignore[method-assign]
    differed = False
    for _ in range(15):
        seeing.step()
        fooled.step()
        for name in ("alert", "support", "vote", "decision"):
            assert seeing.entries[name].tobytes() == fooled.entries[name].tobytes()
        for name in seeing.entries["proposal"].dtype.names or ():
            a, b = (m.entries["proposal"][name].tolist() for m in (seeing, fooled))
            assert a == b or name in ("is_true", "family")
            differed |= a != b
    assert differed, "the run should have made signatures with a truth to be blind to"


@every_setting
def test_share_of_liars_that_is_asked_for_lies(settings: Any):
    for share, n_malicious in ((0.5, 4), (1.0, 8), (0.05, 0)):
        malicious = network_of(settings, share=share).malicious
        assert malicious.sum() == (0 if settings.kind == "none" else n_malicious)


@every_setting
def test_no_liars_make_a_run_like_any_honest_one(settings: Any):
    honest = SimulatedNetwork(small_config(adversary={"kind": "none"}), seed=1)
    asked = network_of(settings, share=0)
    for _ in range(8):
        honest.step()
        asked.step()
        assert asked.digests == honest.digests
