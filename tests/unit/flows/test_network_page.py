"""The page *Network* tells what the ledger's own rows say."""

import sqlite3
from collections import Counter
from contextlib import closing

import pytest

from quorumlab.dashboard.network_replay import replay_of
from quorumlab.dashboard.network_story import in_order_of_interest, story
from quorumlab.dashboard.page_ledger import proposals
from quorumlab.dashboard.queries import open_ledger, run_table
from tests.support.commands.inline import run_inline

RUN = (
    "experiment.name=told experiment.replicates=1 simulation.nodes=20 simulation.steps=25 "
    "adversary=colluder adversary.share=0.45 consensus.committee=3 churn.crash_rate=0.02 ledger.detail=all"
)


@pytest.fixture(scope="module")
def told(tmp_path_factory):
    workspace = tmp_path_factory.mktemp("told") / "workspace"
    run_inline(workspace, *RUN.split())
    with open_ledger(workspace) as ledger:
        (run,) = run_table(ledger, "told").to_dict("records")
        return (
            workspace,
            replay_of(ledger, run["run"], "told"),
            proposals(ledger, run["id"], 0, 999),
        )


def rows(workspace, statement):
    with closing(sqlite3.connect(workspace / "ledger.db")) as database:
        return database.execute(statement).fetchall()


def test_attacks_and_alerts_of_the_nodes_are_those_of_the_ledger(told):
    workspace, replay, _ = told
    for step, attacks, up in rows(workspace, "SELECT step, tp + fn, nodes_up FROM metrics"):
        nodes = replay.after(step).nodes
        assert (nodes["attack_flows"].sum(), (nodes["behaviour"] != "down").sum()) == (attacks, up)
        alerts = rows(workspace, f"SELECT node, count(*) FROM alert WHERE step = {step} GROUP BY 1")
        assert nodes["alerts"][nodes["alerts"] > 0].to_dict() == dict(alerts)


def test_each_signature_has_the_stored_votes_and_a_story(told):
    workspace, replay, signatures = told
    for row in signatures.itertuples():
        found = replay.after(24 if row.outcome == "pending" else int(row.decided))
        stored = rows(workspace, f"SELECT node, ballot FROM vote WHERE proposal = {row.proposal}")
        words = {1: "accept", 2: "reject", 3: "abstain"}
        ballots = found.votes[row.proposal].ballots
        cast = {node: ballot for node, ballot in ballots.items() if ballot != "no vote"}
        assert cast == {node: words[ballot] for node, ballot in stored}
        assert f"by node {row.proposer}," in next(
            story(row, replay.after(row.step), found, replay.config)
        )


def test_page_opens_on_a_false_signature_and_says_how_it_passed(told, show):
    workspace, replay, signatures = told
    first = next(in_order_of_interest(signatures).itertuples())
    assert (first.is_true, first.outcome) == (False, "confirmed")
    found = replay.after(int(first.decided))
    ballots = found.votes[first.proposal].ballots
    of_liars = Counter(ballots[node] for node in ballots if found.nodes["is_liar"][node])
    page = show("network", workspace)
    text = " ".join(each.value for each in page.markdown)
    assert "benign traffic, so it is false" in text
    assert f"**Liars:** {of_liars['accept']} accepted" in text
    assert "3 of the 20 nodes may vote" in text
    assert "against 9 in the network (45%)" in text
    assert not page.error


def test_page_opens_on_the_first_run_that_has_confirmed_a_false_signature(tmp_path, show):
    workspace = tmp_path / "workspace"
    run_inline(workspace, *RUN.split(), "+points={few:['adversary.share=0'],many:[]}")
    misled = rows(
        workspace,
        "SELECT DISTINCT run_key FROM run JOIN decision ON run = id JOIN proposal USING (run, proposal) "
        "WHERE outcome = 1 AND NOT is_true",
    )
    with open_ledger(workspace) as ledger:
        assert misled == [(run_table(ledger, "told")["run"][1],)]
    assert [(show("network", workspace).selectbox(key="run").value,)] == misled


def test_story_has_the_nodes_as_they_were_when_the_signature_was_proposed(tmp_path):
    late = "simulation.nodes=20 simulation.steps=25 adversary=sybil adversary.share=0.2 adversary.join_step=17"
    workspace = tmp_path / "workspace"
    run_inline(workspace, *RUN.split()[:2], *late.split(), "dissemination=push_pull")
    with open_ledger(workspace) as ledger:
        (run,) = run_table(ledger, "told").to_dict("records")
        replay = replay_of(ledger, run["run"], "told")
        row = next(proposals(ledger, run["id"], 0, 99).query("step < 17 <= decided").itertuples())
    steps = replay.after(row.step), replay.after(int(row.decided))
    assert "**Voters.** All 16 nodes may vote. Liars among them: 0." in story(
        row, *steps, replay.config
    )
