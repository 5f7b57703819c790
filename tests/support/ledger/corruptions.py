"""Runs of many configurations in one ledger, and the ways in which the ledger can be corrupted."""

from __future__ import annotations

import json
import shutil
import sqlite3
from collections.abc import Callable, Mapping
from contextlib import closing
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from quorumlab.sim_core.built_in.adapter.checks import ALLOWED, COUNTED
from quorumlab.sim_core.built_in.adapter.tables import ENTRY_TABLES
from quorumlab.sim_core.built_in.engine.entries import METRIC_COUNTS
from quorumlab.sim_core.built_in.engine.settings import NetworkConfig
from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.ledger.tables import BLOCKS
from quorumlab.sim_core.runs.planning.plan import result_relevant
from tests.support.ledger.ledger_tools import execute, open_ledger, rechain_in, register, run_specs

CAMPAIGNS = [
    {"family": "port_scan", "start": 4, "duration": 10, "node_share": 0.7, "flow_share": 0.4},
    {"family": "ddos", "start": 16, "duration": 10, "node_share": 0.7, "flow_share": 0.4},
]
PLAIN = {
    "simulation": {"nodes": 12, "flows_per_node": 16, "steps": 30},
    "traffic": {"kind": "synthetic", "campaigns": CAMPAIGNS},
    "adversary": {"kind": "poisoner", "share": 0.25},
    "signature": {"cooldown_steps": 4},
    "metrics": {"from_step": 3},
}
WEIGHTED = {"kind": "weighted", "committee": 9}
SLEEPERS = {"kind": "sleeper", "share": 0.4, "wake_reputation": 0.6}
COLLUDERS = {"kind": "colluder", "share": 0.4}
SETTINGS: dict[str, tuple[str, dict[str, Any]]] = {
    "plain": ("all", {}),
    "decisions only": ("decisions", {"adversary": {"kind": "poisoner", "share": 0.3}}),
    "votes only": ("votes", {"adversary": {"kind": "poisoner", "share": 0.4}}),
    "alerts only": ("alerts", {"adversary": {"kind": "poisoner", "share": 0.5}}),
    "isolated nodes": ("all", {"dissemination": {"kind": "none"}}),
    "crashing nodes": (
        "all",
        {
            "churn": {"crash_rate": 0.3, "recovery_rate": 0.3},
            "consensus": {"kind": "majority", "min_turnout": 0.9},
        },
    ),
    "supermajority of all": (
        "all",
        {"consensus": {"kind": "supermajority", "base": "all", "vote_deadline": 3}},
    ),
    "weighted votes": ("votes", {"consensus": WEIGHTED, "adversary": SLEEPERS}),
    "ties": (
        "votes",
        {"consensus": {"kind": "weighted", "committee": 4}, "adversary": COLLUDERS},
    ),
    "empty seat until step 12": (
        "all",
        {
            "consensus": {"kind": "bft", "min_turnout": 0, "committee": 7},
            "adversary": {"kind": "sybil", "share": 0.5, "join_step": 12},
        },
    ),
    "majority, then bft": (
        "all",
        {
            "consensus": {"kind": "majority", "vote_deadline": 6},
            "intervention": {
                "step": 15,
                "consensus": {"kind": "bft", "vote_deadline": 2},
                "adversary": COLLUDERS,
                "signature": {"cooldown_steps": 2, "match_radius": 3.0},
            },
        },
    ),
    "bft, then majority": (
        "votes",
        {
            "consensus": {"kind": "bft"},
            "adversary": COLLUDERS,
            "intervention": {"step": 15, "consensus": {"kind": "majority"}},
        },
    ),
    "weighted, then majority": (
        "all",
        {
            "consensus": WEIGHTED,
            "adversary": SLEEPERS,
            "churn": {"crash_rate": 0.2, "recovery_rate": 0.3},
            "intervention": {
                "step": 15,
                "consensus": {"kind": "majority", "committee": 9, "vote_deadline": 8},
                "voting": {"mode": "competence"},
            },
        },
    ),
    "bft, then weighted": (
        "votes",
        {
            "consensus": {"kind": "bft", "committee": 9},
            "adversary": SLEEPERS,
            "intervention": {"step": 15, "consensus": WEIGHTED},
        },
    ),
}
"""What each run of the ledger keeps, and how its configuration differs from PLAIN."""


def make_ledger(folder: Path) -> Path:
    """Execute a run of each configuration as experiment `e`, and return the database."""
    ledger = open_ledger(folder)
    specs = [run_specs({**PLAIN, **c}, replicates=1, detail=d)[0] for d, c in SETTINGS.values()]
    register(ledger, "e", specs)
    for spec in specs:
        execute(ledger, spec)
    ledger.engine.dispose()
    return folder / "ledger.db"


# --- changes --------------------------------------------------------------------------------

Change = Callable[[sqlite3.Connection, int], None]
REJECTED = "(SELECT min(proposal) FROM decision WHERE run = :run AND outcome = 2)"
CONFIRMED = "(SELECT min(proposal) FROM decision WHERE run = :run AND outcome = 1)"
REJECTING_VOTE = f"""(SELECT step, proposal, node FROM vote
    WHERE run = :run AND proposal = {REJECTED} AND ballot = 2 ORDER BY step, node LIMIT 1)"""

COMMITTEE = "(SELECT node FROM vote WHERE run = :run AND proposal = 0)"


def each(*changes: Change) -> Change:
    """Return a change that consists of others."""

    def change(db: sqlite3.Connection, run: int) -> None:
        for part in changes:
            part(db, run)

    return change


def sql(statement: str) -> Change:
    """Return a change by SQL, which has to change something of the run `:run`."""

    def change(db: sqlite3.Connection, run: int) -> None:
        assert db.execute(statement, {"run": run}).rowcount, statement

    return change


def delete(table: str, where: str) -> Change:
    """Return a change that deletes rows of a run."""
    return sql(f"DELETE FROM {table} WHERE run = :run AND {where}")


def update(table: str, changes: str, where: str = "true") -> Change:
    """Return a change of rows of a run."""
    number = "id" if table == "run" else "run"
    return sql(f"UPDATE {table} SET {changes} WHERE {number} = :run AND {where}")


def update_one(table: str, changes: str) -> Change:
    """Return a change of the first row of a table after step 5."""
    key = ", ".join(column.name for column in (ENTRY_TABLES | {"block": BLOCKS})[table].primary_key)
    first = f"SELECT {key} FROM {table} WHERE run = :run AND step > 5 ORDER BY {key} LIMIT 1"
    return update(table, changes, f"({key}) = ({first})")


def add(**amounts: int) -> Change:
    """Return a change of metrics of step 8."""
    changes = (f"{name} = {name} + {amount}" for name, amount in amounts.items())
    return update("metrics", ", ".join(changes), "step = 8")


def repeat(table: str, step: str) -> Change:
    """Return a change that copies a row to another step."""
    columns = [column.name for column in ENTRY_TABLES[table].columns]
    values = ", ".join(step if name == "step" else name for name in columns)
    row = f"SELECT {values} FROM {table} WHERE run = :run LIMIT 1"
    return sql(f"INSERT INTO {table} ({', '.join(columns)}) {row}")


def set_ballot(seat: int, proposal: str = "0") -> Change:
    """Return a change of the packed ballots of a decision: the vote of a seat is to accept."""

    def change(db: sqlite3.Connection, run: int) -> None:
        decision = f"run = {run} AND proposal = {proposal.replace(':run', str(run))}"
        ((ballots,),) = db.execute(f"SELECT ballots FROM decision WHERE {decision}")
        packed = bytearray(ballots)
        shift = 2 * (seat % 4)
        packed[seat // 4] = packed[seat // 4] & ~(3 << shift) | 1 << shift
        db.execute(f"UPDATE decision SET ballots = ? WHERE {decision}", (bytes(packed),))

    return change


def set_counts(value: int) -> Change:
    """Return a change of all counts of metrics and decisions."""
    counts = {"metrics": METRIC_COUNTS, "decision": ("accept", "reject", "abstain", "registered")}
    return each(
        *(
            update(table, ", ".join(f"{name} = {value}" for name in names))
            for table, names in counts.items()
        )
    )


# --- corruptions ----------------------------------------------------------------------------


class Corruption(NamedTuple):
    """A change of a run, and the rule of the validation that has to find it."""

    rule: str
    change: Change
    settings: str = "plain"
    """The run that is changed, a key of SETTINGS."""
    rehash: bool = True
    """Whether the hashes are made to fit the changed rows."""


CHAIN = "the chain recomputes"

CONSISTENT: dict[str, dict[str, Change]] = {
    "every step has metrics": {
        "metrics missing": delete("metrics", "step = 7"),
        "first metrics missing": delete("metrics", "step = 0"),
    },
    "proposal values in range": {"confidence above 1": update_one("proposal", "confidence = 1.5")},
    "metrics values in range": {"share above 1": update_one("metrics", "immunity_share = 1.25")},
    "support values in range": {"unknown supporter": update_one("support", "node = 12")},
    "vote values in range": {"unknown voter": update_one("vote", "node = 12")},
    "decision values in range": {"unknown outcome": update_one("decision", "outcome = 4")},
    "one proposal per number": {"proposal repeated": repeat("proposal", "step + 1")},
    "one decision per proposal": {"decision repeated": repeat("decision", "step + 1")},
    "one vote per node and proposal": {"vote repeated": repeat("vote", "step + 1")},
    "supports of published proposals only": {
        "support of nothing": update_one("support", "proposal = 99"),
    },
    "votes on published proposals, by the deadline": {
        "vote on nothing": update_one("vote", "proposal = 99"),
        "votes before the proposal": update("vote", "step = 0", f"proposal = {REJECTED} + 1"),
    },
    "decisions on published proposals, by the deadline": {
        "decision on nothing": update_one("decision", "proposal = 99"),
        "late decision": update("decision", "step = step + 6", f"proposal = {REJECTED}"),
    },
    "no vote after the decision": {
        "late votes": update("vote", "step = step + 6", f"proposal = {REJECTED}"),
    },
    "a decision by the deadline": {"decisions missing": delete("decision", "outcome = 1")},
    "no more votes than registered nodes": {
        "too many votes": update_one("decision", "registered = accept + reject + abstain - 1"),
    },
    "metrics sum the steps to decisions": {"longer way to decisions": add(decision_steps=1)},
    "metrics count true and false confirmations": {
        "other truth": update("proposal", "is_true = 1 - is_true", f"proposal = {CONFIRMED}"),
    },
    "metrics cover the flows of nodes that are up": {"one flow too many": add(tn=1)},
    "every alarm is an alert": {"alarm without an alert": add(fp=1, tn=-1)},
    "honest counts within the counts": {
        "more honest than all": add(honest_fn=100),
        "more blocked than alarms": add(benign_blocked=100),
    },
    "pending proposals add up": {"wrong number of pending proposals": add(pending=1)},
    "messages add up": {
        "one message too many": add(messages_delivered=1),
        "one message too many in each step": update("metrics", "messages_lost = 1"),
    },
    "ballots give the tallies": {"other ballot": set_ballot(11, REJECTED)},
    "votes of registered nodes only": {
        "node not registered": update_one("decision", "registered = 11"),
    },
    "outcomes follow the consensus rule": {
        "rejected, yet confirmed": update("decision", "outcome = 1", f"proposal = {REJECTED}"),
        "other outcome, with metrics that fit": each(
            update(
                "metrics",
                "rejected = rejected - 1, expired = expired + 1",
                f"step = (SELECT step FROM decision WHERE run = :run AND proposal = {REJECTED})",
            ),
            update("decision", "outcome = 3", f"proposal = {REJECTED}"),
        ),
    },
    "vote entries are the ballots": {
        "other vote, with metrics that fit": each(
            update(
                "metrics",
                "votes_accept = votes_accept + 1, votes_reject = votes_reject - 1",
                f"step = (SELECT step FROM {REJECTING_VOTE} AS first)",
            ),
            update("vote", "ballot = 1", f"(step, proposal, node) = {REJECTING_VOTE}"),
        ),
    },
    "the summary follows from the steps": {
        "other F1": update(
            "summary", "metrics = json_set(metrics, '$.f1', json_extract(metrics, '$.f1') + 1e-12)"
        ),
    },
    **{
        f"metrics count the {kind} entries": {
            f"wrong number of {column}": add(**{column: 1}) for column in columns
        }
        for kind, columns in COUNTED.items()
    },
}
"""By the rule that finds them: changes of a plain run whose hashes are made to fit."""

OTHER_SETTINGS: dict[str, Corruption] = {
    "vote of a neighbour on a node's own proposal": Corruption(
        "vote entries are the ballots",
        update("vote", "node = (node + 1) % 12", "proposal = 0"),
        "isolated nodes",
    ),
    "vote from a seat that no node has": Corruption(
        "votes of registered nodes only", set_ballot(3), "isolated nodes"
    ),
    "vote from a seat that is still empty": Corruption(
        "votes of registered nodes only", set_ballot(6), "empty seat until step 12"
    ),
    "seat that is taken, but not registered": Corruption(
        "votes of registered nodes only",
        update("decision", "registered = 6", "registered = 7"),
        "empty seat until step 12",
    ),
    "vote of a node that is not in the committee": Corruption(
        "vote entries are the ballots",
        update(
            "vote",
            f"node = (SELECT min(node) FROM vote WHERE run = :run AND node NOT IN {COMMITTEE})",
            f"proposal = 0 AND node = (SELECT max(node) FROM {COMMITTEE} AS committee)",
        ),
        "weighted votes",
    ),
    "proposer far beyond the nodes that have weights": Corruption(
        "proposal values in range",
        update_one("proposal", "proposer = 1000000000"),
        "weighted votes",
    ),
    "outcomes of votes without their weights": Corruption(
        "outcomes follow the consensus rule",
        update(
            "decision",
            "outcome = 3 - outcome",
            "outcome < 3 AND (outcome = 1) <> (accept > reject)",
        ),
        "weighted votes",
    ),
    "outcomes by the rule before an intervention": Corruption(
        "outcomes follow the consensus rule",
        update("decision", "outcome = 1", "outcome = 2 AND accept > reject AND step >= 15"),
        "majority, then bft",
    ),
    "outcomes by the rule after an intervention": Corruption(
        "outcomes follow the consensus rule",
        update("decision", "outcome = 1", "outcome = 2 AND accept > reject AND step < 15"),
        "bft, then majority",
    ),
}

INCONSISTENT: dict[str, dict[str, Change]] = {
    "every step has a block": {
        "last step missing": each(delete("block", "step = 29"), update("run", "steps = 29")),
    },
    "entries of committed steps only": {
        "entry after the end": repeat("support", "5000"),
        "entry before the start": repeat("support", "-1"),
    },
    "entries of kept kinds only": {
        "entries of a kind that is not kept": update("run", "detail = 'decisions'"),
    },
    "metrics values in range": {
        "largest counts": set_counts(2**63 - 1),
        "smallest counts": set_counts(-(2**63)),
    },
    CHAIN: {
        "other centroid": update_one("proposal", "centroid = zeroblob(length(centroid))"),
        "other destination": update_one("alert", "destination_ip = destination_ip + 1"),
        "other digest": update_one("block", "digests = zeroblob(192)"),
        "other hash": update_one("block", "hash = zeroblob(32)"),
        "short hash": update_one("block", "hash = x'00'"),
        "short ballots": update_one("decision", "ballots = x'00'"),
        "supports missing": delete("support", "step < 15"),
        "block missing": delete("block", "step = 11"),
        "other head": update("run", "head = 'x'"),
        "other seed": update("run", "seed = seed + 1"),
        "other head in the summary": update("summary", "head = 'x'"),
        "unknown detail": update("run", "detail = 'every:thing'"),
    },
}
"""By the rule that finds them: changes of a plain run that leave its hashes as they were."""
for _kind, _columns in ALLOWED.items():
    INCONSISTENT.setdefault(f"{_kind} values in range", {}).update(
        {f"{_kind}.{column} is -1": update_one(_kind, f"{column} = -1") for column in _columns}
    )

CORRUPTIONS = OTHER_SETTINGS | {
    name: Corruption(rule, change, rehash=group is CONSISTENT)
    for group in (CONSISTENT, INCONSISTENT)
    for rule, changes in group.items()
    for name, change in changes.items()
}
"""Corruptions that both databases take, by name."""

WRONG_TYPES = {
    f"{table}: {change}": Corruption(CHAIN, update_one(table, change), rehash=False)
    for table, change in (
        ("decision", "accept = 'many'"),
        ("decision", "ballots = 'text'"),
        ("proposal", "centroid = 7"),
        ("vote", "ballot = 1.5"),
        ("metrics", "tp = 'all'"),
        ("block", "hash = 'text'"),
    )
}
"""Values of other types, which only SQLite takes."""


@cache
def key_of(name: str) -> str:
    """Return the key of the run with a corruption."""
    _, changes = SETTINGS[(CORRUPTIONS | WRONG_TYPES)[name].settings]
    config = result_relevant(NetworkConfig.model_validate({**PLAIN, **changes}))
    return content_hash({"config": config, "model": name, "replicate": 0, "seed": 1})


def copy_run(db: sqlite3.Connection, source: int, run: int, name: str) -> str:
    """Insert a run once more, as of a model of this name; return its key."""
    query = f"SELECT config, replicate, seed FROM run WHERE id = {source}"
    ((config, replicate, seed),) = db.execute(query)
    identity = {"config": json.loads(config), "replicate": replicate, "seed": seed}
    key = content_hash(identity | {"model": name})
    for (table,) in db.execute("SELECT name FROM sqlite_master WHERE type = 'table'").fetchall():
        columns = [column[1] for column in db.execute(f"PRAGMA table_info({table})")]
        own = "id" if table == "run" else "run"
        if own in columns:
            other = {own: run, "run_key": key, "model_version": name}
            values = ", ".join("?" if column in other else f'"{column}"' for column in columns)
            given = [other[column] for column in columns if column in other]
            statement = f"INSERT INTO {table} SELECT {values} FROM {table} WHERE {own} = {source}"
            db.execute(statement, given)
    return key


def corrupt(sound: Path, folder: Path, corruptions: Mapping[str, Corruption]) -> Path:
    """Return a copy of a ledger with one more run for each corruption."""
    database = folder / "ledger.db"
    shutil.copy(sound, database)
    with closing(sqlite3.connect(database)) as db, db:
        for run, (name, corruption) in enumerate(corruptions.items(), len(SETTINGS) + 1):
            source = list(SETTINGS).index(corruption.settings) + 1
            assert copy_run(db, source, run, name) == key_of(name)
            if not corruption.rehash:
                rechain_in(db, key_of(name))
            corruption.change(db, run)
            if corruption.rehash:
                rechain_in(db, key_of(name))
    return database
