"""What every consensus rule in the registry must do."""

from __future__ import annotations

from typing import Any

import numpy as np
import pytest

from quorumlab.sim_core.built_in.engine.consensus import RULES
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig

every_kind = pytest.mark.parametrize("kind", RULES)


def confirms(kind: str, accept: Any, base: Any) -> Any:
    config = NetworkConfig.model_validate({"consensus": {"kind": kind}}).consensus
    return RULES[kind](config, np.asarray(accept), np.asarray(base))


@every_kind
def test_more_acceptance_never_hurts_and_a_larger_base_never_helps(kind: str):
    accept, base = np.indices((60, 60))
    confirmed = confirms(kind, accept.ravel(), base.ravel()).reshape(accept.shape)
    assert (confirmed[1:] >= confirmed[:-1]).all()
    assert (confirmed[:, 1:] <= confirmed[:, :-1]).all()


@every_kind
def test_all_confirm_and_half_do_not(kind: str):
    base = np.arange(1, 60)
    assert confirms(kind, base, base).all()
    assert not confirms(kind, base // 2, base).any()
