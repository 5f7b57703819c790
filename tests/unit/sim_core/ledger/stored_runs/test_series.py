"""Series are stored as arrays, and keep the rows and the hashes that the manual describes."""

import math
import struct

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from sqlalchemy import text

from quorumlab.sim_core.errors import LedgerFailed
from quorumlab.sim_core.ledger.checks.validation import validate_runs
from quorumlab.sim_core.ledger.checks.verify import verify_runs
from quorumlab.sim_core.ledger.stored_runs.rows import stream_rows
from quorumlab.sim_core.ledger.stored_runs.series import read_series, stream_values
from quorumlab.sim_core.ledger.tables import BLOCKS
from quorumlab.sim_core.runs.steps.series import count_values, decode_values, encode_values
from tests.support.ledger.series_cases import counting, documented_head, documented_rows, view_rows

STEPS = 250


@pytest.fixture
def stored(ledger, register, execute, monkeypatch):
    spec = counting(monkeypatch, STEPS, every=60)
    register(ledger, spec)
    execute(ledger, spec)
    return ledger


@settings(derandomize=True, max_examples=200, database=None)
@given(st.lists(st.floats() | st.integers(-(2**70), 2**70).map(float), min_size=1))
def test_every_number_comes_back_with_all_its_bits(numbers):
    values = [math.nan if math.isnan(number) else number + 0.0 for number in numbers]
    encoded, pack = encode_values(values), struct.Struct(f"{len(values)}d").pack
    assert pack(*decode_values(encoded)) == pack(*values)
    assert count_values(encoded) == len(values)


@pytest.mark.parametrize("every", [1, 7, 100, 1_000])
def test_head_and_rows_do_not_depend_on_checkpoints(ledger, register, execute, monkeypatch, every):
    spec = counting(monkeypatch, 130, every)
    register(ledger, spec)
    execute(ledger, spec)
    (run,) = ledger.runs_of("experiment")
    assert run.head == documented_head(run.run_key, 130)
    assert view_rows(ledger) == documented_rows(130)
    (batch,) = stream_values(ledger, [run.id])
    values = [None if math.isnan(value) else value for value in batch.value]
    exported = list(zip(batch.step, batch.name, values, strict=True))
    assert exported == documented_rows(130)
    assert [row[1] for row in next(stream_rows(ledger, BLOCKS, [run.id]))] == [0, 100]
    assert ledger.row_counts({run.id: 130}) == {run.id: 3 * 130 + 2}
    assert validate_runs(ledger, [run]).success


@pytest.mark.parametrize(("steps", "first_step"), [(300, 250), (245, 240), (100, 0)])
def test_other_horizon_has_the_documented_head_and_the_first_stays(
    stored, register, execute, monkeypatch, steps, first_step
):
    other = counting(monkeypatch, steps, every=70)
    register(stored, other, name="other")
    assert execute(stored, other, "other")[0].first_step == first_step
    for name, n_steps in ("experiment", STEPS), ("other", steps):
        (run,) = stored.runs_of(name)
        assert run.ledger_head == documented_head(run.run_key, n_steps)
        assert verify_runs(stored, [run]) == {}
        counts = dict(read_series(stored, {run.id: n_steps}))[run.id]["count"]
        assert list(counts) == list(range(n_steps))
        assert stored.row_counts({run.id: n_steps})[run.id] == 3 * n_steps + math.ceil(
            n_steps / 100
        )


def changed(name, step, old, new):
    return (
        f"UPDATE series SET array_json = replace(array_json, '{old}', '{new}') "
        f"WHERE name = '{name}' AND step = {step}"
    )


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (changed("count", 0, "[0,", "[9,"), "entries of step 0 do not match block 0"),
        (changed("count", 60, ",70,", ",70.000001,"), "steps 1 to 100 do not match block 100"),
        (changed("count", 240, ",249]", ",null]"), "steps 201 to 249 do not match"),
        (changed("odd", 60, "null", "0"), "steps 1 to 100"),
        (changed("count", 60, ",70,", ',"70",'), "Invalid enum value '70'"),
        (changed("count", 60, ",70,", ","), "does not have 60 values from step 60"),
        (changed("count", 60, "]", ""), "truncated"),
        ("DELETE FROM series WHERE step = 120 AND name = 'odd'", "steps 101 to 179"),
        ("UPDATE series SET name = 'other' WHERE name = 'odd'", "step 0 do not match"),
        ("INSERT INTO series VALUES (1, 5, 'count', 1, '[null]')", "values of 'count' in step 5"),
        ("INSERT INTO series VALUES (1, 250, 'count', 1, '[1]')", "rows of step 250"),
        ("INSERT INTO series VALUES (1, -1, 'count', 1, '[1]')", "rows of step -1"),
        ("INSERT INTO series VALUES (1, 0.5, 'count', 1, '[1]')", "has the step 0.5"),
        ("DELETE FROM block WHERE step = 100", "block 100 is missing"),
        ("UPDATE block SET hash = previous WHERE step = 200", "do not match block 200"),
        ("UPDATE block SET step = 300 WHERE step = 200", "block 200 is missing"),
        ("UPDATE run SET head = NULL", "do not match the stored head"),
        ("UPDATE summary SET head = 'beef' WHERE horizon = 250", "the head of the summary"),
    ],
)
def test_any_change_is_found(stored, change, message):
    stored.execute(text("DELETE FROM summary WHERE horizon IN (60, 120)"))
    stored.execute(text(change))
    runs = stored.runs_of("experiment")
    assert message in verify_runs(stored, runs)[1].message
    assert not validate_runs(stored, runs).success


def test_damaged_array_is_not_read_as_numbers(stored):
    stored.execute(text(changed("count", 60, ",70,", ",")))
    with pytest.raises(LedgerFailed, match="run number 1 is damaged: column array_json"):
        list(read_series(stored, {1: STEPS}))
