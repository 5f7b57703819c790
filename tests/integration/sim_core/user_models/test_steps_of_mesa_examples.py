"""`Results.steps` of Mesa's examples is the model's own table, with Mesa's step numbers."""

import mesa.examples
import pandas as pd
import pytest

import quorumlab
from tests.support.commands.projects import ran
from tests.support.own_models.recording import EXAMPLES, by_hand
from tests.support.own_models.without_ledger import SEEDS

N_STEPS = 4
WITHOUT_INITIAL_STATE = ("SugarscapeG1mt",)
"""All other examples with a DataCollector collect at the end of `__init__`."""


@pytest.fixture(scope="module")
def tables():
    runs = [(f"mesa.examples.{name}", given, SEEDS[0], N_STEPS) for name, given in EXAMPLES.items()]
    return dict(zip(EXAMPLES, by_hand(runs), strict=True))


def test_no_example_is_left_out():
    assert {name.split(":")[1] for name in EXAMPLES} == set(mesa.examples.__all__)


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda name: name.split(":")[1])
def test_steps_are_the_collectors_table(example, tables, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    given = [f"parameters.{key}={value}" for key, value in EXAMPLES[example].items()]
    quick = f"simulation.steps={N_STEPS}", "experiment.replicates=1", "check_seed=false"
    ran("--model", f"mesa.examples.{example}", *given, *quick, name="e")
    steps = quorumlab.load("e").steps.set_index("step")
    if "model" not in tables[example]:  # without a DataCollector, there is no initial state
        assert steps.index.tolist() == list(range(1, N_STEPS + 1))
        return
    if not tables[example]["model"]:  # it never collects
        assert steps.empty
        return
    expected = pd.DataFrame(tables[example]["model"]).select_dtypes("number")
    expected.index += example.endswith(WITHOUT_INITIAL_STATE)
    assert expected.index[-1] == N_STEPS
    pd.testing.assert_frame_equal(
        steps[list(expected)],
        expected.astype(float),
        check_exact=True,
        check_names=False,
        check_index_type=False,
    )
