"""Alerts reach the receivers that the environment names, not too often, and without their addresses."""

from __future__ import annotations

import json
import logging
from collections.abc import Iterator

import pytest

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.tasks.monitoring.issues import RECEIVERS, REPEAT_SECONDS, Alerts, Issue
from tests.support.services.receivers import Receiver, receiving

pytestmark = pytest.mark.filterwarnings("ignore:'imghdr' is deprecated")  # by Apprise
FULL = Issue("memory", "critical", "95 % of the machine's memory is in use", "end other programs")


@pytest.fixture
def receiver(monkeypatch: pytest.MonkeyPatch) -> Iterator[Receiver]:
    with receiving() as made:
        monkeypatch.setenv(RECEIVERS, made.address.replace("http:", "json:") + "/secret")
        yield made


def test_alert_is_sent_once_until_some_time_has_passed(receiver: Receiver) -> None:
    told: list[str] = []
    alerts = Alerts("mine", told.append)
    for seconds, n_messages in ((0.0, 1), (REPEAT_SECONDS - 1, 1), (REPEAT_SECONDS, 2)):
        alerts.report([FULL], seconds)
        assert len(receiver.received) == len(told) == n_messages
    message = json.loads(receiver.bodies[0])
    assert FULL.text in message["message"]
    assert "mine" in message["title"]


def test_receiver_that_fails_is_reported_without_its_address(
    receiver: Receiver, caplog: pytest.LogCaptureFixture
) -> None:
    receiver.status = 500
    alerts = Alerts("mine", lambda _: None)
    with caplog.at_level(logging.WARNING):
        alerts.report([FULL], 0.0)
    assert RECEIVERS in caplog.text
    assert "secret" not in caplog.text


def test_unknown_receiver_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(RECEIVERS, "gopher://x")
    with pytest.raises(ConfigurationError, match=RECEIVERS):
        Alerts("mine", lambda _: None)
