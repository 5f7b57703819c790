import pytest

from quorumlab.sim_core.model_process.serving.late_imports import _may_set_variables
from quorumlab.sim_core.user_models.process.control import slow_import


@pytest.mark.parametrize(
    ("modules_by_second", "n_notes"),
    [
        ([0] * 20, 0),
        (range(100, 120), 0),
        ([100] * 4 + [101] * 4 + [0] * 12, 0),
        ([100, 101, *[102] * 18], 1),
    ],
)
def test_only_an_import_that_loads_no_modules_gets_a_note(monkeypatch, modules_by_second, n_notes):
    notes = []
    monkeypatch.setattr(slow_import, "note_early", notes.append)
    now = [0]
    poll = slow_import.SlowImport(lambda: modules_by_second[now[0]], lambda: now[0])
    for now[0] in range(20):
        poll()
    assert len(notes) == n_notes


def test_file_that_the_model_does_not_import_gives_no_syntax_warning(recwarn):
    source = rb"import os; os.environ['PATTERN'] = '\d'"
    assert _may_set_variables(source, is_executed=False)
    assert not recwarn.list
