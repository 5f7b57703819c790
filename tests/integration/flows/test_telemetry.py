"""Measurements of an experiment reach Prometheus, a push gateway, a collector of traces, and people."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import psutil
import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from prometheus_client.parser import text_string_to_metric_families

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.tasks.monitoring.exporters import METRICS
from tests.support.commands.inline import OutcomeListener, run_inline
from tests.support.commands.program import Program
from tests.support.services.ports import free_port
from tests.support.services.receivers import Receiver, receiving

SMALL = ("experiment.name=seen", "experiment.replicates=4", "simulation={nodes: 12, steps: 40}")


@pytest.fixture
def receiver() -> Iterator[Receiver]:
    with receiving() as made:
        yield made


def samples_of(text: str) -> dict[tuple[str, ...], float]:
    """Return the values of a page of Prometheus, by name and labels."""
    return {
        (sample.name, *(v for _, v in sorted(sample.labels.items()))): sample.value
        for family in text_string_to_metric_families(text)
        for sample in family.samples
    }


class Scraper(OutcomeListener):
    """Reads the pages of an experiment at work, after half of its steps."""

    def __init__(self) -> None:
        super().__init__()
        self.port, self.steps = free_port(), 0
        self.pages: dict[str, httpx.Response] = {}

    def committed(self, run_key: str, steps: int) -> None:
        del run_key
        self.steps += steps
        if self.steps >= 80 and not self.pages:
            for page in ("metrics", "health", "ready"):
                self.pages[page] = httpx.get(f"http://127.0.0.1:{self.port}/{page}")


def test_prometheus_finds_every_metric_while_an_experiment_runs(tmp_path: Path) -> None:
    scraper = Scraper()
    run_inline(tmp_path, *SMALL, f"monitoring.port={scraper.port}", listener=scraper)
    samples = samples_of(scraper.pages["metrics"].text)
    names = {name for name, *_ in samples}
    assert names == set(METRICS) - {"quorumlab_issues_total"}, "there was no issue"
    assert samples["quorumlab_queue_items_total", "processed"] > 0
    assert samples["quorumlab_runs", "planned"] == 4
    assert samples["quorumlab_node_steps_total",] == 12 * samples["quorumlab_steps_total",] > 0
    codes = {page: answer.status_code for page, answer in scraper.pages.items()}
    assert codes == {"metrics": 200, "health": 200, "ready": 200}


def test_port_that_is_taken_is_named(tmp_path: Path, receiver: Receiver) -> None:
    port = f"monitoring.port={receiver.server.server_port}"
    with pytest.raises(ConfigurationError, match=port):
        run_inline(tmp_path, *SMALL, port)


def test_last_figures_are_pushed(
    tmp_path: Path, receiver: Receiver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("QUORUMLAB_PUSH_GATEWAY", receiver.address)
    run_inline(tmp_path, *SMALL)
    method, path, body = receiver.received[-1]
    assert (method, path) == ("PUT", "/metrics/job/quorumlab/experiment/seen")
    assert samples_of(body.decode())["quorumlab_runs", "finished"] == 4


def test_trace_has_all_runs(
    tmp_path: Path, receiver: Receiver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", receiver.address)
    run_inline(tmp_path, *SMALL)
    spans: dict[bytes, Any] = {
        span.span_id: span
        for body in receiver.bodies
        for resource in ExportTraceServiceRequest.FromString(body).resource_spans
        for scope in resource.scope_spans
        for span in scope.spans
    }
    assert len({span.trace_id for span in spans.values()}) == 1

    def parents(span: Any) -> list[str]:
        parent = spans.get(span.parent_span_id)
        return [] if parent is None else [parent.name, *parents(parent)]

    runs = [parents(span) for span in spans.values() if span.name == "run"]
    assert runs == [["batch", "simulate", "experiment"]] * 4


def test_a_worker_that_stands_still_is_found_and_told_to_people(
    tmp_path: Path, receiver: Receiver, request: pytest.FixtureRequest
) -> None:
    stopped = tmp_path / "stopped"
    fault = {"QUORUMLAB_FAULT": f"step:20:stop:{stopped}"}
    program = Program(
        tmp_path, fault | {"QUORUMLAB_ALERT_URLS": f"json{receiver.address[4:]}/secret"}
    )
    request.addfinalizer(program.stop_all)
    executor = ("profile=edge", "executor=processes", "executor.num_cpus=1")
    begun = program.start(
        "run", *executor, *SMALL, "monitoring.every_seconds=0.1", "alerts.stalled_seconds=2"
    )
    program.wait_for(begun, stopped.exists)
    program.wait_for(begun, lambda: any(b"no progress for" in body for body in receiver.bodies))
    for child in psutil.Process(begun.pid).children(recursive=True):
        if child.status() == psutil.STATUS_STOPPED:
            os.kill(child.pid, signal.SIGCONT)
    _, errors = begun.communicate()
    assert begun.returncode == 0, errors
    assert "stalled" in {issue["kind"] for issue in program.summary()["issues"]}
    for file in program.workspace.rglob("*.json"):
        assert "/secret" not in file.read_text(), file
