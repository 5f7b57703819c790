"""Clean-ups remove what is not needed, and nothing that a resumed or longer run starts from.

`tests/integration/sim_core/ledger/test_postgresql.py` runs the same tests on PostgreSQL.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from quorumlab.sim_core.errors import OwnershipLost
from quorumlab.sim_core.ledger.checks.verify import verify_run
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.upkeep.deletion import (
    delete_experiment,
    delete_unused,
    footprint,
    revoke_claims,
    unused_attempts,
)
from quorumlab.sim_core.ledger.upkeep.retention import (
    drop_checkpoints,
    find_garbage,
    prunable_checkpoints,
    remove_garbage,
)
from quorumlab.sim_core.runs.simulate import simulate
from tests.support.ledger.ledger_rows import CONTENT, rows_of, run_of
from tests.support.ledger.ledger_tools import leave_unfinished


def clean(ledger: Ledger) -> list[int]:
    """Remove checkpoints as the command does; return their steps.

    A finished run has those of the steps 8 and 12.
    """
    files = drop_checkpoints(ledger, prunable_checkpoints(ledger))
    for name in files:
        ledger._checkpoints.remove(name)
    return [int(name.split("-")[1]) for name in files]


def test_finished_run_keeps_the_checkpoint_that_a_longer_horizon_starts_from(
    ledger, register, execute, make_spec
):
    spec, longer = make_spec(), make_spec(simulation={"steps": 20})
    register(ledger, spec)
    execute(ledger, spec)
    assert [clean(ledger), clean(ledger)] == [[8], []]
    register(ledger, longer)
    assert execute(ledger, longer)[0].first_step == 12
    assert run_of(ledger, longer)["head"] == list(simulate(longer))[-1].head.hex()


def test_checkpoint_stays_that_a_shorter_horizon_starts_from(ledger, register, execute, make_spec):
    spec, short = make_spec(), make_spec(simulation={"steps": 10})
    register(ledger, spec)
    execute(ledger, spec)
    assert [spare.step for spare in prunable_checkpoints(ledger)] == [8]
    register(ledger, short, name="short")
    assert clean(ledger) == []
    assert execute(ledger, short, "short")[0].first_step == 8


def test_run_that_is_not_finished_keeps_all_checkpoints(ledger, register, execute, make_spec):
    spec, longer = make_spec(), make_spec(simulation={"steps": 20})
    register(ledger, spec)
    (claim,) = ledger.claim("experiment", [spec]).claims
    for segment in list(simulate(spec))[:2]:
        ledger.commit(claim, segment)
    assert clean(ledger) == []
    ledger.release_claim(claim)
    assert clean(ledger) == []
    execute(ledger, spec)
    spares = prunable_checkpoints(ledger)
    assert len(spares) == 1
    ledger.claim("experiment", [longer])  # between the look and the removal
    assert drop_checkpoints(ledger, spares) == []


def test_files_without_a_row_are_garbage_unless_the_owner_may_still_enter_them(
    ledger, register, execute, make_spec
):
    finished, running = make_spec(), make_spec(replicate=1)
    register(ledger, finished, name="one")
    register(ledger, running, name="two")
    execute(ledger, finished, "one")
    (claim,) = ledger.claim("two", [running]).claims
    folder = ledger._checkpoints

    def write(run_key: str, epoch: int) -> str:
        return folder.write([b"content"], run_key=run_key, step=4, epoch=epoch)[0].name

    write(running.run_key, claim.epoch)
    write(finished.run_key, 9)
    old, unknown = write(running.run_key, claim.epoch - 1), write("ab" * 32, 1)
    (folder.folder / f".{unknown}.tmp").write_bytes(b"cont")
    (folder.folder / "mine.txt").write_bytes(b"of the user")
    assert set(find_garbage(ledger, folder)) == {old, unknown, f".{unknown}.tmp"}
    assert find_garbage(ledger, folder, "two") == [old]


def assert_rows_have_files(ledger) -> None:
    with ledger.reading() as connection:
        names = connection.exec_driver_sql("SELECT name FROM checkpointfile").scalars()
        assert set(names) <= set(ledger._checkpoints.names())


def test_file_that_another_experiment_needs_is_no_garbage(ledger, register, make_spec):
    specs = [make_spec(replicate=number) for number in range(2)]
    register(ledger, *specs)
    register(ledger, specs[0], name="other")
    firsts = [next(simulate(spec)) for spec in specs]
    ledger.commit_all(list(zip(ledger.claim("experiment", specs).claims, firsts, strict=True)))
    leave_unfinished(ledger, run_of(ledger, specs[0]).id)  # the file is named after this run
    remove_garbage(ledger, ledger._checkpoints, "other")
    assert_rows_have_files(ledger)


@pytest.mark.parametrize("is_repeated", [False, True])
def test_claim_during_a_commit_leaves_no_row_without_its_file(
    ledger, open_ledger, register, make_spec, monkeypatch, is_repeated: bool
):
    specs = [make_spec(replicate=number) for number in range(2)]
    register(ledger, *specs)
    claims, write, other = ledger.claim("experiment", specs).claims, ledger.write, open_ledger()

    def overtaken(transaction):
        if is_repeated:  # it was committed, and the answer was lost
            write(transaction)
        other.claim("experiment", specs if is_repeated else specs[:1])
        remove_garbage(other, other._checkpoints, "experiment")
        return write(transaction)

    monkeypatch.setattr(ledger, "write", overtaken)
    ledger.commit_all(list(zip(claims, [next(simulate(spec)) for spec in specs], strict=True)))
    assert_rows_have_files(ledger)


def test_deleted_experiment_loses_its_own_runs_and_shared_ones_stay(
    ledger, register, execute, make_spec
):
    own, shared = make_spec(), make_spec(replicate=1)
    register(ledger, own, shared)
    register(ledger, shared, name="other")
    execute(ledger, shared)
    before = rows_of(ledger, CONTENT)
    head = execute(ledger, own)[-1].head
    ledger.set_published("experiment", {run_of(ledger, own)["id"]: "abc"})
    found = footprint(ledger, "experiment")
    assert (found.runs, found.shared, found.checkpoints, found.mlflow_runs) == (1, 1, 2, 1)
    files = delete_experiment(ledger, "experiment")
    assert sorted(files) == [n for n in ledger._checkpoints.names() if own.run_key[:24] in n]
    assert ledger.experiment("experiment") is None
    assert rows_of(ledger, CONTENT) == before
    assert verify_run(ledger, run_of(ledger, shared, "other")) is None
    register(ledger, own)
    assert (run_of(ledger, own)["state"], run_of(ledger, own)["claimed_at"]) == ("planned", None)
    again = execute(ledger, own)
    assert (again[0].first_step, again[-1].head) == (0, head)


@pytest.mark.parametrize("end", [revoke_claims, delete_experiment])
@pytest.mark.parametrize("is_run_again", [False, True])
def test_driver_of_a_deleted_experiment_can_write_nothing(
    ledger, register, make_spec, end: Callable[[Ledger, str], Any], is_run_again: bool
):
    spec = make_spec()
    register(ledger, spec)
    (claim,) = ledger.claim("experiment", [spec]).claims
    first, second, _ = simulate(spec)
    ledger.commit(claim, first)
    end(ledger, "experiment")
    if is_run_again:
        register(ledger, spec)
        ledger.claim("experiment", [spec])
    before = rows_of(ledger)
    with pytest.raises(OwnershipLost):
        ledger.commit(claim, second)
    with pytest.raises(OwnershipLost):
        ledger.fail(claim, "too late")
    assert rows_of(ledger) == before


def test_attempt_is_deleted_only_while_no_experiment_points_to_it(
    ledger, register, execute, make_spec
):
    for detail in "decisions", "all":
        register(ledger, make_spec(detail=detail))
        execute(ledger, make_spec(detail=detail))
    found, removed = unused_attempts(ledger), []
    assert [each.attempt for each in found] == [1]
    register(ledger, make_spec(), name="late")  # between the look and the removal
    assert delete_unused(ledger, found, removed.extend) == removed == []
    assert run_of(ledger, make_spec(), "late").is_finished
    register(ledger, make_spec(detail="all"), name="late")
    assert len(delete_unused(ledger, found, removed.extend)) == 2
    assert removed == found
    kept = run_of(ledger, make_spec()).id
    assert {row.run for rows in rows_of(ledger, CONTENT).values() for row in rows} == {kept}


def test_runs_of_a_deleted_experiment_cannot_be_claimed(ledger, register, make_spec):
    spec, used = make_spec(), make_spec(replicate=1)
    register(ledger, spec, used)
    register(ledger, used, name="other")
    delete_experiment(ledger, "experiment")
    before = rows_of(ledger)
    with pytest.raises(OwnershipLost, match="deleted"):
        ledger.claim("experiment", [used, spec])
    assert rows_of(ledger) == before
    assert len(ledger.claim("other", [used]).claims) == 1
