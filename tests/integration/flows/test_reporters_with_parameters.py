"""A reporter gets the value that the model uses, or is refused."""

import pytest

from quorumlab import UserError, run
from tests.support.commands.projects import write

FILES = {
    "market.py": """
        class Market:
            def __init__(self, tax=0.1):
                self.tax, self.income = tax, 0.0

            def step(self):
                self.income = 100 * (1 - self.tax)

            def metrics(self):
                return {"income": self.income}


        class Untold(Market):
            def __init__(self):
                super().__init__()
    """,
    "policy.py": """
        def levy(model, level):
            model.tax = level


        def gift(model, level):
            model.income += level
    """,
    "plain.py": "def revenue(model, tax): return tax * model.income",
    "default.py": "def revenue(model, tax=0.1, digits=6): return round(tax * model.income, digits)",
    "reads.py": "def revenue(model): return model.tax * model.income",
}
QUICK = "executor=inline", "tracking=off", "validation=off", "output.plots=false"
USUAL = {"model": "market.py:Market", "steps": 10, "replicates": 1, "quiet": True}
TAXES = [0.2, 0.4]
REVENUES = pytest.approx([0.2 * 80, 0.4 * 60])


@pytest.fixture
def revenues(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(FILES)

    def revenues(file, **arguments):
        done = run(*QUICK, f"collect.reporters={file}", **USUAL | arguments)
        assert not done.warnings
        return done.means["revenue"].tolist()

    return revenues


def test_argument_with_a_default_gets_the_parameter(revenues):
    assert revenues("default.py", parameters={"tax": TAXES}) == REVENUES


def test_parameter_that_an_intervention_sets_is_refused(revenues):
    change = {"step": 5, "tax": TAXES}
    for file in ("plain.py", "default.py"):
        with pytest.raises(UserError, match=r"asks for the parameter tax.*model\.tax"):
            revenues(file, intervention=change)
    assert revenues("reads.py", intervention=change) == REVENUES
    with pytest.raises(UserError, match="asks for the parameter tax"):
        revenues("default.py", intervention=change, model="market.py:Untold")


def test_run_fails_if_the_function_of_an_intervention_sets_the_parameter(revenues):
    change = {"step": 5, "apply": "policy.py:levy", "level": TAXES}
    failed = run(*QUICK, "collect.reporters=plain.py", **USUAL, intervention=change)
    assert (
        failed.runs["error"].str.contains(r"the parameter tax.*model\.tax").tolist() == [True] * 2
    )
    assert revenues("reads.py", intervention=change) == REVENUES
    harmless = change | {"apply": "policy.py:gift", "step": 9, "level": 1}
    assert revenues("plain.py", intervention=harmless) == pytest.approx([0.1 * 90])
