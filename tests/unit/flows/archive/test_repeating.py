"""The answer of `reproduce` for one run."""

import pytest

from quorumlab.flows.archive.repeating import ROUNDING, verdict_of
from quorumlab.sim_core.runs.same_run import RunContent, compare_contents


def answer(stored, found):
    agreement, how = verdict_of(compare_contents(stored, found, ROUNDING, old_is_stored=True))
    return f"{agreement!s}: {how}"


@pytest.mark.parametrize(
    ("stored", "found", "expected"),
    [
        ([1e-20], [1e-20], "identical: "),
        ([1e-20], [2e-20], "different: risk was 1e-20, and is 2e-20"),
        ([1.0], [1.0000009], "equal within rounding: risk was 1.0, and is 1.0000009"),
        ([1.0], [1.0000011], "different: risk was 1.0, and is 1.0000011"),
        ([1.0, 0.0], [1.0, 1e-17], "equal within rounding: risk at step 1 was 0.0, and is 1e-17"),
        ([1.0, 0.0], [1.0], "different: risk at step 1 was 0.0, and is undefined"),
        ([1.0, 2.0], [1.0000001, 3.0], "different: risk at step 1 was 2.0, and is 3.0"),
    ],
)
def test_rounding_is_one_part_in_a_million_or_tiny_beside_the_series(stored, found, expected):
    assert answer(*(RunContent(series={"risk": each}) for each in (stored, found))) == expected


def test_other_head_alone_is_no_failure_but_says_what_is_not_known():
    stored = RunContent(results={"f1": 0.5}, head="a")
    said = answer(stored, RunContent(results={"f1": 0.5}, head="b"))
    assert said.startswith("equal within rounding")
    assert said.endswith("may differ by more")
    assert answer(stored, RunContent(results={"f1": 0.6}, head="b")).startswith("different: f1")


def test_run_without_numbers_is_not_called_identical():
    assert answer(RunContent(), RunContent()).startswith("not compared")
