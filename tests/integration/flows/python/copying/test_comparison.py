"""The variables of a model are compared with a new import, and the runs get those that differ."""

import decimal
import sys
from pathlib import Path

import pytest

from quorumlab import UserError
from quorumlab.flows.python.arguments.overrides import Arguments
from quorumlab.sim_core.model_process.protocol import Unusable
from tests.integration.flows.python.copying.test_ways import project, script, sweep  # noqa: F401
from tests.support.commands.projects import write
from tests.unit.flows.python.copying.test_model_file import notebook  # noqa: F401 - a fixture

TOWN = """
    import decimal, time, types
    import config
    from config import SETTINGS

    RATE, TABLE, usual = 1, {"k": [1]}, types.SimpleNamespace(n=1)
    CALLS, PEOPLE, STARTED = [], [{"age": 0}], time.time()

    class Agent:
        speed = 1

    def bonus(n=1):
        return n

    def load(rate):
        global RATE
        RATE = rate
        return rate

    def f():
        CALLS.append(1)
        max(PEOPLE)["age"] += 1
        factors = RATE, TABLE["k"][0], usual.n, Agent.speed, bonus(), SETTINGS["ward"]["beds"]
        return factors, len(CALLS), PEOPLE[0]["age"], str(1 / decimal.Decimal(8))
"""
UNCHANGED = (1, 1, 1, 1, 1, 1), 1, 1, "0.125"
CHANGES = {
    "town.RATE = 3": (3, 1, 1, 1, 1, 1),
    "vars(town)['RATE'] = 3": (3, 1, 1, 1, 1, 1),
    "rate = town.load(3)": (3, 1, 1, 1, 1, 1),
    "def put(table): table['k'][0] = 3\nput(town.TABLE)": (1, 3, 1, 1, 1, 1),
    "for each in [town.usual]: setattr(each, 'n', 3)": (1, 1, 3, 1, 1, 1),
    "town.Agent.speed = 3": (1, 1, 1, 3, 1, 1),
    "town.bonus = lambda: 3": (1, 1, 1, 1, 3, 1),
    "town.bonus.__defaults__ = (3,)": (1, 1, 1, 1, 3, 1),
    "import config; config.ward().update(beds=3)": (1, 1, 1, 1, 1, 3),
}
"""The factors that the model returns after each cell."""


@pytest.fixture
def cells(notebook):  # noqa: F811
    """Return a notebook that has imported the model."""
    write({"town.py": TOWN})
    notebook("import town\nfrom town import f")
    with decimal.localcontext():
        yield notebook


@pytest.mark.parametrize("cell", CHANGES)
def test_change_of_an_imported_module_reaches_the_runs(cells, cell):
    assert sweep(cells(cell)).result == (CHANGES[cell], *UNCHANGED[1:])


def test_trial_call_leaves_an_imported_model_as_it_is(cells):
    assert (
        sweep(
            cells("f()", "print(town.CALLS); import statistics; m = statistics.fmean(town.CALLS)")
        ).result
        == UNCHANGED
    )
    assert not Path("f_from_cells.py").exists()


def test_runs_get_the_callers_change_and_not_what_a_trial_call_has_left(cells):
    assert sweep(cells("town.load(3)", "f()")).result == ((3, 1, 1, 1, 1, 1), *UNCHANGED[1:])


def test_value_that_is_patched_by_its_name_is_not_taken_for_that_of_a_trial_call(cells):
    patch = "from unittest.mock import patch; patch('town.TABLE', {'k': [3]}).start()"
    assert sweep(cells("f()", patch)).result == ((1, 3, 1, 1, 1, 1), *UNCHANGED[1:])


def test_variable_that_both_the_caller_and_a_trial_call_may_have_changed_is_refused(cells):
    with pytest.raises(UserError, match=r"called before.*changes CALLS"):
        sweep(cells("f()", "town.CALLS.append(1)"))
    assert sweep(cells("import importlib; f = importlib.reload(town).f")).result == UNCHANGED
    with pytest.raises(Unusable, match=r"called before.*town\.PEOPLE"):
        sweep(cells("f()", "town.CALLS.clear(); min(town.PEOPLE)['name'] = 'Ann'"))


def test_value_that_cannot_be_compared_is_refused_if_the_caller_has_used_it(notebook):  # noqa: F811
    write({"town.py": "IDS = (n for n in range(9))\ndef f(): return next(IDS)"})
    assert sweep(notebook("import town; f = town.f")).result == 0
    with pytest.raises(UserError, match=r"town\.IDS.*generator"):
        sweep(notebook("skipped = [*zip('ab', town.IDS)]"))


def test_change_that_the_runs_would_get_in_part_is_refused(cells):
    """The new list is written into the old one, which `config` must keep as it is."""
    write({"town.py": "import config\nWARDS = config.WARDS\ndef f(): return WARDS, config.WARDS"})
    cells("import importlib; f = importlib.reload(town).f")
    with pytest.raises(UserError, match=r"config\.WARDS"):
        sweep(cells("setattr(town, 'WARDS', [])"))


def test_setting_of_a_library_that_a_function_has_made_reaches_the_runs(cells):
    model = cells("import decimal\ndef coarse(): decimal.getcontext().prec = 1", "coarse()")
    with Arguments([], model, None, {"name": None}, None, None) as given:
        given.resolved()
    with decimal.localcontext(decimal.Context()):
        del sys.modules["town"]
        exec(Path("f_from_cells.py").read_text(), names := {})
        assert names["f"]()[-1] == "0.1"


def test_data_from_before_an_edit_is_sent_with_a_warning(notebook):  # noqa: F811
    write({"town.py": "import pathlib\nN = pathlib.Path('n.txt').read_text()\ndef f(): return N"})
    Path("n.txt").write_text("1")
    model = notebook("from town import f")
    Path("n.txt").write_text("2")
    swept = sweep(model)
    assert swept.result == "1"
    assert "town.N from memory" in swept.warnings[0]


def test_intervention_from_a_changed_module_is_refused(cells):
    cells("town.RATE = 3")
    change = {"step": 1, "apply": sys.modules["town"].load}
    with (
        pytest.raises(UserError, match=r"town\.RATE"),
        Arguments([], "town.py:f", None, {"name": None}, None, None, change) as given,
    ):
        given.resolved()


@pytest.mark.parametrize(
    "guarded", ["for step in STEPS: step()", "print(STEPS[0]())", "np.add(N, 2, out=N)"]
)
def test_change_under_the_guard_is_not_taken_for_that_of_a_trial_call(guarded):
    top = "import numpy as np\nN = np.ones(1)\ndef high(): N.put(0, 3)\nSTEPS = [high]"
    assert script(f"{top}\ndef f(): return N[0]", f"f()\n{guarded}")[0].result == 3


def test_command_line_is_not_taken_for_the_change_of_a_trial_call():
    top = "import sys\nSIZES = sys.argv[1:]\ndef f(): return SIZES"
    assert script(top, "f()")[0].result == ["9"]


def test_value_from_outside_the_project_makes_another_file(monkeypatch):
    texts = set()
    for beds in "12":
        monkeypatch.setenv("BEDS", beds)
        assert script("import os\nN = os.environ['BEDS']\ndef f(): return N")[0] == (beds, True, [])
        texts.add(Path("f_from_cells.py").read_text())
    assert len(texts) == 2


@pytest.mark.parametrize("is_absolute", [False, True])
def test_new_import_changes_no_file_of_the_user(is_absolute):
    name = str(Path("log.txt").absolute()) if is_absolute else "log.txt"
    top = f"import pathlib\nLOG = pathlib.Path({name!r})\nLOG.write_text('top')\ndef f(): return 1"
    script(top, "LOG.write_text('guard')")
    assert Path("log.txt").read_text() == "guard"


HIDDEN = """
    import enum, importlib
    import pandas as pd
    from cheap import Policy

    class Kind(enum.Enum):
        A = 1

    class Store:
        size = 1
        def __getstate__(self):
            return {}

    Kind.A.speed, STORE, TABLE = 1, Store(), pd.DataFrame()
    TABLE.attrs["rate"] = 1

    def f(name="rates"):
        tax = importlib.import_module(f"tax_{name}").TAX
        return Policy.price * TABLE.attrs["rate"] * tax * Kind.A.speed * STORE.size
"""


@pytest.fixture
def hidden(notebook):  # noqa: F811
    policies = {"cheap.py": "class Policy: price = 1", "dear.py": "class Policy: price = 3"}
    write({"hidden.py": HIDDEN, "tax_rates.py": "TAX = 1", **policies})
    notebook("import hidden, dear, tax_rates\nfrom hidden import f")
    yield notebook
    for name in ("hidden", "tax_rates", "cheap", "dear"):
        del sys.modules[name]


@pytest.mark.parametrize(
    "cell", ["hidden.Policy = dear.Policy", "hidden.TABLE.attrs['rate'] = 3", "tax_rates.TAX = 3"]
)
def test_change_that_a_name_or_the_cells_do_not_show_reaches_the_runs(hidden, cell):
    assert sweep(hidden(cell)).result == 3


@pytest.mark.parametrize("cell", ["hidden.Kind.A.speed = 3", "hidden.STORE.size = 3"])
def test_change_that_a_pickle_leaves_out_is_refused(hidden, cell):
    with pytest.raises(UserError, match=r"hidden\.STORE|member .A."):
        sweep(hidden(cell))
