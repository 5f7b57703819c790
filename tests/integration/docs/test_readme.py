"""A reader who follows the README reaches the verdicts that it shows."""

from __future__ import annotations

from tests.support.commands.program import Program
from tests.support.docs.pages import README, ROOT, assert_output_is_shown, follow_page

GUIDES = ROOT / "docs" / "guides"


def test_first_run_ends_with_the_verdicts_of_the_readme(program: Program) -> None:
    done = program.run("run", "+study=quickstart", "tracking=off")
    assert done.returncode == 0, done.stderr
    assert_output_is_shown(README, done.stdout)


def test_page_on_own_models_ends_with_the_verdict_that_it_shows(program: Program) -> None:
    page = GUIDES / "your-own-model.md"
    assert_output_is_shown(page, follow_page(program, page))
