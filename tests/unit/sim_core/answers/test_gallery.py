import pytest

from quorumlab.sim_core.answers.charts.gallery import OVER_STEPS, main_charts

COURSES = (OVER_STEPS, {"curve_a": 1, "curve_b": 2})
RESULTS = ("Results", {"first": 3, "second": 4})


@pytest.mark.parametrize(
    ("sections", "expected"),
    [
        ([RESULTS, ("Differences", {"third": 5}), COURSES], ["first", "curve_a", "curve_b"]),
        ([("Factors", {}), (OVER_STEPS, {}), RESULTS], ["first"]),
    ],
)
def test_no_section_is_built_after_the_main_charts(sections, expected):
    remaining = iter([*sections, "unbuilt"])
    assert [name for _, charts in main_charts(remaining) for name in charts] == expected
    assert list(remaining) == ["unbuilt"]
