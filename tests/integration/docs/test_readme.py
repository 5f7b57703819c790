"""A reader who follows the README reaches the verdicts that it shows."""

from __future__ import annotations

import pandas as pd
import pytest

from tests.support.commands.program import Program
from tests.support.docs.pages import (
    README,
    assert_output_is_shown,
    follow_page,
)


@pytest.mark.nightly
def test_commands_of_the_readme_work(program: Program) -> None:
    output = follow_page(program, README)
    assert "speed 1.5 is better" in output
    assert_output_is_shown(README, output)
    assert list(program.folder.glob("workspace/experiments/*/plots/time.png"))
    waits = pd.read_csv(program.folder / "results.csv").groupby("speed")["wait"].mean()
    # In an M/M/1 queue with one arrival per unit of time, the mean wait is 1 / (speed * (speed - 1)).
    assert waits[1.5] == pytest.approx(1 / (1.5 * 0.5), rel=0.25)
    assert waits[1.2] == pytest.approx(1 / (1.2 * 0.2), rel=0.35)
