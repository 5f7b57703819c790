"""A model whose view would become a copy gets no checkpoint, and what 0.7.0 has stored of it is not used."""

import sqlite3
from contextlib import closing

import pytest

from quorumlab.sim_core.user_models.model_process.checkpoints import earlier_format
from quorumlab.sim_core.user_models.model_process.protocol import Unusable
from tests.support.commands.projects import ran, write
from tests.support.model_oracle.views import by_hand, source_of

WORDS = ("--model", "m.py:Model", "checkpoint.every=6", "check_seed=false")
FIELD = source_of("field of a record array")


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_extended_run_equals_the_loop_by_hand_and_the_advice_works():
    write({"m.py": FIELD})
    assert "this kind of view (Model.part)" in ran(*WORDS, "simulation.steps=6", name="e").said
    expected = [by_hand(FIELD, replicate, 12) for replicate in (0, 1)]
    assert ran(*WORDS, "simulation.steps=12", name="e").values("total") == expected

    taken_anew = FIELD.replace("= self.whole.cash", "= 0").replace(".part.sum", ".whole.cash.sum")
    write({"m.py": taken_anew})
    ran(*WORDS, "simulation.steps=6", name="f")
    done = ran(*WORDS, "simulation.steps=12", name="f")
    assert done.values("total") == expected
    assert [run["resumed_from_step"] for run in done.runs] == [6, 6]


@pytest.mark.parametrize(("view", "n_reused"), [("slice", 2), ("copy of a masked array", 0)])
def test_extended_run_of_0_7_is_reused_unless_its_code_can_make_such_a_view(view, n_reused):
    write({"m.py": source_of(view), "plot.py": "import numpy.ma as ma"})
    ran(*WORDS, "simulation.steps=6", name="old")
    ran(*WORDS, "simulation.steps=12", name="old")
    ran(*WORDS, "simulation.steps=12", "experiment.seed=2")
    with closing(sqlite3.connect("workspace/ledger.db")) as ledger, ledger:
        ledger.execute("UPDATE summary SET details = json_set(details, '$.checkpoint_format', 2)")
    assert f"({n_reused} reused)" in ran(*WORDS, "simulation.steps=12").said
    assert "(2 reused)" in ran(*WORDS, "simulation.steps=12", "experiment.seed=2").said


def test_checkpoint_of_0_7_is_refused_only_if_the_code_is_at_risk():
    write({"plain.py": source_of("slice"), "field.py": FIELD, "count.py": "Counter(people)"})
    earlier_format.expect_nothing_at_risk({}, ["plain.py"])
    earlier_format.expect_nothing_at_risk({"saved": b""}, ["field.py"])
    for file, reason in (("field.py", "views of arrays"), ("count.py", "Counter")):
        with pytest.raises(Unusable, match=reason):
            earlier_format.expect_nothing_at_risk({}, ["plain.py", file])
