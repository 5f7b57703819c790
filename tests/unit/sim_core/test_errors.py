"""The exit codes that scripts rely on, and errors that travel between processes."""

from __future__ import annotations

import copy

from quorumlab.sim_core import errors

EXIT_CODES = {
    "QuorumlabError": 1,
    "ConfigurationError": 2,
    "DataError": 2,
    "WorkspaceError": 2,
    "ExperimentConflict": 2,
    "ServiceUnavailable": 3,
    "OwnershipLost": 130,
    "RunTimeout": 1,
    "LedgerFull": 1,
    "LedgerVersion": 2,
    "LedgerUnreachable": 3,
}


def test_exit_codes_are_the_documented_ones():
    assert {name: getattr(errors, name).exit_code for name in EXIT_CODES} == EXIT_CODES


def test_error_of_another_process_keeps_its_message():
    error = errors.ExecutorStartError(what="Ray", reason="no memory")
    assert "no memory" in str(error)
    other = copy.copy(error)  # as between processes: by its arguments
    assert (type(other), str(other)) == (type(error), str(error))


def test_error_of_another_process_keeps_its_fields():
    error = errors.DataError("no x: did you mean y?", code="no-x", subjects=("x",), advice="Look")
    other = copy.copy(error)
    assert other.args == ("no x: did you mean y? Look",)
    assert (other.code, other.subjects) == ("no-x", ("x",))
    assert (other.problem, other.advice) == ("no x: did you mean y?", "Look")


def test_message_of_a_plugin_may_have_fields_of_the_same_names():
    class SolverEnded(errors.RunFailed):
        message = "exit code {code:d}; {advice}"

    error = SolverEnded(code=3, advice="try again")
    assert (str(error), error.code) == ("exit code 3; try again", "solver-ended")
