"""Commands and flags of earlier releases."""

from __future__ import annotations

from collections.abc import Sequence

from quorumlab.sim_core.compat.notes import note
from quorumlab.sim_core.errors import UserError

LAWS = (
    "the command `laws` and its studies were removed. docs/built-in/laws.md has the results; "
    "`pytest tests/nightly/sim_core/built_in/engine/test_laws.py` in quorumlab's source checks them again"
)
IGNORED = {
    "benchmark": ("--cache-size", "--runs", "--warmup", "--workers"),
    "data": ("--attempts", "--wait"),
}
"""Flags with one value that tuned a command."""
SUITES = {
    "ledger": ["insert", "query"],
    "orchestration": ["sweep_300", "sweep_300_alone"],
    "run": ["replicates_100"],
    "start": ["tiny", "tiny_alone"],
    "step": ["step_100x100"],
}
"""The benchmark cases that replace a suite."""


def translate_arguments(arguments: Sequence[str]) -> list[str]:
    """Return a command line as it is written today.

    Raises:
        UserError: it asks for something that was removed. The message names the replacement.
    """
    command = arguments[0] if arguments else ""
    if command == "laws":
        raise UserError(LAWS)
    if command == "profile" and "--summary" in arguments:
        raise UserError(
            "profile --summary was removed. Each `quorumlab profile` prints its reports, and keeps "
            "them in WORKSPACE/profiles"
        )
    words = iter(arguments)
    translated = []
    for word in words:
        flag, _, value = word.partition("=")
        if flag in IGNORED.get(command, ()):
            note(f"no longer used, and ignored: {flag} {value or next(words, '')}")
        elif (command, flag) == ("benchmark", "--suite"):
            translated += cases_of_suite(value or next(words, ""))
        else:
            translated.append(word)
    return translated


def cases_of_suite(suite: str) -> list[str]:
    """Return the benchmark cases that replace a suite.

    Raises:
        UserError: none does.
    """
    if suite not in SUITES:
        cases = ", ".join(case for cases in SUITES.values() for case in cases)
        raise UserError(
            f"there is no benchmark suite {suite!r} any more. Choose from the cases {cases}, or measure "
            "any configuration with `quorumlab profile KEY=VALUE`"
        )
    note(f"the suite {suite} is now: quorumlab benchmark {' '.join(SUITES[suite])}")
    return SUITES[suite]
