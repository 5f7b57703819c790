"""Reading many rows in batches, and the sources with the most alerts.

`tests/integration/sim_core/ledger/test_postgresql.py` runs the same tests on PostgreSQL.
"""

from __future__ import annotations

from collections import Counter
from ipaddress import IPv4Address

import pytest

from quorumlab.sim_core.built_in.adapter.sources import top_sources
from quorumlab.sim_core.built_in.adapter.tables import ENTRY_TABLES
from quorumlab.sim_core.built_in.engine.entries import KINDS
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.stored_runs.rows import stream_rows
from quorumlab.sim_core.runs.simulate import simulate
from tests.support.ledger.ledger_rows import rows_of


@pytest.mark.parametrize("rows_at_once", [1, 7, 10_000])
def test_stream_yields_every_row_once_in_the_order_of_the_keys(
    ledger, register, execute, make_spec, rows_at_once: int, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("quorumlab.sim_core.ledger.stored_runs.rows.ROWS_AT_ONCE", rows_at_once)
    spec = make_spec(detail="all", simulation={"steps": 6})
    register(ledger, spec)
    execute(ledger, spec)
    for kind in KINDS:
        batches = list(stream_rows(ledger, ENTRY_TABLES[kind], [1]))
        rows = [row for batch in batches for row in batch]
        assert rows == rows_of(ledger, [ENTRY_TABLES[kind]])[kind]
        assert all(len(batch) == rows_at_once for batch in batches[:-1])


@pytest.mark.parametrize("rows_at_once", [1, 4, 6, 10_000])
def test_stream_keeps_the_order_of_the_given_runs(
    ledger, register, execute, make_spec, rows_at_once: int, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("quorumlab.sim_core.ledger.stored_runs.rows.ROWS_AT_ONCE", rows_at_once)
    specs = [make_spec(replicate=n, simulation={"steps": 6}) for n in range(2)]
    register(ledger, *specs)
    for spec in specs:
        execute(ledger, spec)
    batches = stream_rows(ledger, ENTRY_TABLES["metrics"], [2, 9, 1])
    found = [tuple(row[:2]) for batch in batches for row in batch]
    assert found == [(run, step) for run in (2, 1) for step in range(6)]


def test_stream_includes_rows_that_are_committed_meanwhile(
    ledger, register, make_spec, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("quorumlab.sim_core.ledger.stored_runs.rows.ROWS_AT_ONCE", 2)
    spec = make_spec()
    register(ledger, spec)
    (claim,) = ledger.claim("experiment", [spec]).claims
    first, *rest = simulate(spec)
    ledger.commit(claim, first)
    stream = stream_rows(ledger, ENTRY_TABLES["metrics"], [claim.run])
    assert [row[1] for row in next(stream)] == [0, 1]
    for segment in rest:
        ledger.commit(claim, segment)
    assert [row[1] for batch in stream for row in batch] == list(range(2, 12))


def test_top_sources_are_counted_from_the_alerts(
    ledger, register, execute, make_spec, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("quorumlab.sim_core.built_in.adapter.sources.MIN_ALERTS", 2)
    spec, without_alerts = make_spec(detail="alerts"), make_spec(replicate=1)
    register(ledger, spec, without_alerts)
    alerts = [a for s in execute(ledger, spec) for a in s.rows["alert"] if 3 <= a["step"] <= 8]
    counted = Counter(str(IPv4Address(int(alert["source_ip"]))) for alert in alerts)
    found = top_sources(ledger, spec.run_key, first_step=3, last_step=8)
    assert {s.address: s.alerts for s in found} == {a: n for a, n in counted.items() if n >= 2}
    assert [s.alerts for s in found] == sorted((s.alerts for s in found), reverse=True)
    with pytest.raises(UserError, match="no alerts"):
        top_sources(ledger, without_alerts.run_key)
