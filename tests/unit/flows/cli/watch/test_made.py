"""What `--watch` leaves in the ledger of an experiment that it deletes."""

import sqlite3
from contextlib import closing

from rich.console import Console

from quorumlab import load, run
from quorumlab.flows.cli.watch.made import MadeExperiments
from tests.support.commands.inline import call

QUICK = ("executor=inline", "tracking=off", "output.plots=false", "validation=off")


def test_only_one_row_stays_beside_those_that_others_use(tmp_path):
    def experiment(name, nodes, n):
        size = f"simulation.nodes={nodes}"
        return run(*QUICK, size, name=name, steps=2, replicates=n, workspace=tmp_path, quiet=True)

    made = MadeExperiments()
    deleted = experiment("a", 6, 4).runs["ledger_head"]
    made.add(tmp_path, "a", None, has_answer=False)
    experiment("mine", 6, 1)
    experiment("b", 7, 1)
    made.add(tmp_path, "b", None, has_answer=True)
    made.thin_out(Console(quiet=True))
    with closing(sqlite3.connect(tmp_path / "ledger.db")) as ledger:
        assert sorted(ledger.execute("SELECT id, steps FROM run")) == [(1, 2), (4, 0), (5, 2)]
    assert load("mine", workspace=tmp_path).state == "finished"
    assert experiment("again", 6, 4).runs["ledger_head"].equals(deleted)
    assert call("verify", "--workspace", str(tmp_path)).code == 0
