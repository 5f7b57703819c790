"""Receivers of alerts that the first release read from the environment.

Apprise cannot send these formats to an address of the user's choice, such as a proxy or a chat server.
"""

from __future__ import annotations

import logging
import os
import platform
from collections.abc import Mapping
from typing import Any

from quorumlab.sim_core.compat.notes import note
from quorumlab.sim_core.errors import ConfigurationError

WEBHOOK = "QUORUMLAB_ALERT_WEBHOOK"
PAGERDUTY_KEY = "QUORUMLAB_PAGERDUTY_KEY"
PAGERDUTY_URL = "QUORUMLAB_PAGERDUTY_URL"
PAGERDUTY = "https://events.pagerduty.com/v2/enqueue"
SEVERITIES = {"low": "info", "medium": "warning", "high": "error", "critical": "critical"}
TIMEOUT_SECONDS = 5.0
LOG = logging.getLogger("quorumlab.alerts")


class OldReceivers:
    """Sends alerts to a webhook in Slack's format, and to PagerDuty."""

    def __init__(self, experiment: str) -> None:
        """Read the environment.

        Raises:
            ConfigurationError: an address is not one of the web.
        """
        self._experiment = experiment
        self._key = os.environ.get(PAGERDUTY_KEY)
        webhook = os.environ.get(WEBHOOK)
        self._urls = {WEBHOOK: webhook} if webhook else {}
        if self._key:
            self._urls[PAGERDUTY_URL] = os.environ.get(PAGERDUTY_URL, PAGERDUTY)
        for variable, address in self._urls.items():
            if not address.startswith(("https://", "http://")):
                raise ConfigurationError(f"{variable} must begin with https:// or http://")
        for variable in filter(os.environ.get, (WEBHOOK, PAGERDUTY_KEY)):
            note(f"{variable} still works; receivers are now listed in QUORUMLAB_ALERT_URLS")

    def send(self, issue: Mapping[str, str]) -> None:
        """Deliver an issue. A failure is logged without the address, which is a secret."""
        import httpx

        for variable, url in self._urls.items():
            body = self._message(issue) if variable == WEBHOOK else self._event(issue)
            try:
                httpx.post(url, json=body, timeout=TIMEOUT_SECONDS).raise_for_status()
            except (httpx.HTTPError, httpx.InvalidURL) as error:
                LOG.warning("an alert did not reach %s: %s", variable, type(error).__name__)

    def _message(self, issue: Mapping[str, str]) -> dict[str, Any]:
        return {
            "text": f"*{issue['severity']}* {self._experiment}: {issue['text']}. {issue['advice']}"
        }

    def _event(self, issue: Mapping[str, str]) -> dict[str, Any]:
        return {
            "routing_key": self._key,
            "event_action": "trigger",
            "dedup_key": f"quorumlab/{self._experiment}/{issue['kind']}",
            "payload": {
                "summary": f"{self._experiment}: {issue['text']}",
                "source": platform.node() or "quorumlab",
                "severity": SEVERITIES[issue["severity"]],
                "component": "quorumlab",
                "group": self._experiment,
                "class": issue["kind"],
                "custom_details": {"advice": issue["advice"]},
            },
        }
