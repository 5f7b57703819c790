"""The first release's variables for alerts, with a receiver on the loopback."""

import json

from quorumlab.tasks.monitoring.issues import Alerts, Issue
from tests.support.services.receivers import receiving


def test_webhook_and_pagerduty_get_their_formats_and_stay_secret(monkeypatch, caplog):
    with receiving() as receiver:
        receiver.status = 500
        monkeypatch.delenv("QUORUMLAB_ALERT_URLS", raising=False)
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        monkeypatch.setattr("quorumlab.sim_core.compat.alerts.PAGERDUTY", receiver.address)
        monkeypatch.setenv("QUORUMLAB_ALERT_WEBHOOK", f"{receiver.address}/secret")
        monkeypatch.setenv("QUORUMLAB_PAGERDUTY_URL", f"{receiver.address}/events")
        monkeypatch.setenv("QUORUMLAB_PAGERDUTY_KEY", "key")
        Alerts("mine", print).report([Issue("cpu", "high", "busy", "wait")], 0.0)
    message, event = map(json.loads, receiver.bodies)
    assert [path for _, path, _ in receiver.received] == ["/secret", "/events"]
    assert message == {"text": "*high* mine: busy. wait"}
    assert (event["routing_key"], event["payload"]["severity"]) == ("key", "error")
    assert "QUORUMLAB_ALERT_WEBHOOK" in caplog.text
    assert "secret" not in caplog.text
