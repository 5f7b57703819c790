"""Dashboards and alert rules use metrics that exist, and Prometheus asks this machine alone."""

from __future__ import annotations

import json
import re

import yaml

from quorumlab.sim_core.settings import AlertsConfig
from quorumlab.tasks.monitoring.exporters import METRICS
from tests.unit.deployments.manifests import DEPLOYMENTS

FOLDER = DEPLOYMENTS / "monitoring"


def test_dashboards_and_rules_use_metrics_that_exist() -> None:
    dashboards = [json.loads(path.read_text()) for path in (FOLDER / "grafana").glob("*.json")]
    [rules] = yaml.safe_load((FOLDER / "alerts.yml").read_text())["groups"]
    expressions = [rule["expr"] for rule in rules["rules"]]
    expressions += [t["expr"] for d in dashboards for p in d["panels"] for t in p["targets"]]
    names = {name for text in expressions for name in re.findall(r"\bquorumlab_\w+", text)}
    assert names <= set(METRICS)


def test_rules_have_the_thresholds_of_the_configuration() -> None:
    text = (FOLDER / "alerts.yml").read_text()
    limits = AlertsConfig()
    assert f"> {limits.cpu_percent:g}" in text
    assert f"> {limits.memory_percent:g}" in text
    assert f"> {limits.error_percent / 100:g}" in text


def test_prometheus_scrapes_the_loopback_alone() -> None:
    config = yaml.safe_load((FOLDER / "prometheus.yml").read_text())
    groups = [g for job in config["scrape_configs"] for g in job.get("static_configs", [])]
    targets = [target for group in groups for target in group["targets"]]
    assert targets
    assert all(target.startswith("127.0.0.1:") for target in targets)
