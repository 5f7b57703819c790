"""A model whose view would become a copy gets no checkpoint."""

import pytest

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
