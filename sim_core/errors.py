"""Exceptions, with their messages and exit codes.

Each class with a `message` is a row of docs/reference/errors.md, described by its docstring. Raise
it with the message's fields, `LedgerFull(reason=...)`, or with your own text.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from enum import StrEnum
from typing import Any, ClassVar

UNAVAILABLE = "the ledger is unavailable: {reason}. "
RESUME_HINT = "Progress is saved. Run the same command again to continue"


def as_sentence(text: str) -> str:
    """Return a text with a full stop, so that another can follow it."""
    return text if text.endswith((".", "?", "!")) else f"{text}."


class Handling(StrEnum):
    """How an error is handled."""

    RETRIED = "retried"
    """The operation is retried. If it keeps failing, the command or the run ends."""
    DEGRADED = "degraded"
    """The experiment continues without the affected part and reports the error."""
    FATAL = "fatal"
    """The command ends."""


class QuorumlabError(Exception):
    """Base class of all expected errors. `str(error)` is one paragraph for the user.

    >>> error = DataError("a.csv is empty", subjects=("a.csv",), advice="Fill it")
    >>> str(error), error.problem, error.code
    ('a.csv is empty. Fill it', 'a.csv is empty', 'data-error')
    """

    exit_code: ClassVar[int] = 1
    handling: ClassVar[Handling] = Handling.FATAL
    message: ClassVar[str] = ""
    code: str = "quorumlab-error"
    """Names the cause. By default, it is the name of the class, such as `ledger-full`."""
    subjects: tuple[str, ...] = ()
    """The keys, names or files that it is about."""
    problem: str = ""
    """Its text without `advice`."""
    advice: str = ""

    def __init_subclass__(cls, **options: object) -> None:
        super().__init_subclass__(**options)
        if "code" not in vars(cls):
            cls.code = re.sub(r"(?<=[a-z])(?=[A-Z])", "-", cls.__name__).lower()

    def __init__(
        self,
        text: object = "",
        *,
        code: str = "",
        subjects: tuple[str, ...] = (),
        advice: str = "",
        **fields: object,
    ) -> None:
        """Use `text`, or format the class's message with `fields`.

        The advice follows as a sentence, unless it starts a new line. A keyword that the class's
        message names is one of its fields.
        """
        own = {"code": code, "subjects": subjects, "advice": advice}
        whole = problem = str(text) or self.message.format(**fields, **own)
        own = {name: v for name, v in own.items() if v and f"{{{name}" not in self.message}
        vars(self).update(own, problem=problem)
        if "advice" in own:
            whole = problem + advice if advice[0] == "\n" else f"{as_sentence(problem)} {advice}"
        super().__init__(whole)

    def for_command(self, arguments: Sequence[str]) -> QuorumlabError:
        """Return the error as the command line shows it. Its advice may use the command's arguments."""
        del arguments
        return self


class UserError(QuorumlabError):
    """Invalid input. The message says what is wrong, where, and what to do."""

    exit_code = 2


class ConfigurationError(UserError):
    """A configuration that cannot be run."""

    key = ""
    """The setting that is wrong. The text begins with it."""

    def __init__(self, text: object = "", *, key: str = "", **fields: Any) -> None:
        super().__init__(f"{key}: {text}" if key else text, **fields)
        self.key = key


class PluginError(ConfigurationError):
    """A plug-in is missing or cannot be used."""


class DataError(UserError):
    """A data file that is missing, damaged or of the wrong shape."""


class WorkspaceError(UserError):
    """A workspace that cannot be used."""


class WorkspaceInUse(WorkspaceError):
    """Another host has the workspace's SQLite files open."""


class ExperimentConflict(UserError):
    """A different experiment with this name already exists."""


class ServiceUnavailable(QuorumlabError):
    """A required service does not respond."""

    exit_code = 3


class Interrupted(QuorumlabError):
    """Ctrl-C or SIGTERM."""

    exit_code = 130
    message = RESUME_HINT


class RunFailed(QuorumlabError):
    """A run ended without a result."""


class LedgerFailed(QuorumlabError):
    """Any other database error."""

    message = UNAVAILABLE + "Committed results are kept"


class LedgerAway(LedgerFailed):
    """The database is locked, deadlocked, restarting, disconnected or out of connections; tried six times."""

    handling = Handling.RETRIED
    message = UNAVAILABLE + "Run the same command again once the database is available"


class LedgerFull(LedgerFailed):
    """The database's disk is full."""

    message = UNAVAILABLE + "Free disk space and run the same command again"


class LedgerBroken(LedgerFailed):
    """The database is corrupt, unreadable or read-only."""

    message = (
        UNAVAILABLE + "Check the disk and the file, and run `quorumlab verify` before you continue"
    )


class LedgerSlow(LedgerFailed):
    """A query takes too long."""

    message = (
        "a query took longer than ledger.statement_timeout_seconds and was stopped ({reason}). Raise "
        "the limit, or look for slow queries in the log"
    )


class LedgerUnreadable(WorkspaceError):
    """The file cannot be opened or is not a database."""

    message = (
        "ledger {place} cannot be opened: {reason}. Check the file and the disk, restore a copy, "
        "or choose another workspace"
    )


class LedgerVersion(WorkspaceError):
    """The ledger has the schema of a newer or unreleased quorumlab version."""

    message = (
        "{place} was written by {another} version of quorumlab (schema {found}, this one reads "
        "{expected}) and is unchanged. Use that version, or choose another workspace"
    )


class LedgerUnreachable(ServiceUnavailable):
    """PostgreSQL does not respond at start-up."""

    message = (
        "the ledger at {place} does not answer: {reason}. Check that PostgreSQL runs there and "
        "that the password is in PGPASSWORD or ~/.pgpass"
    )


class OwnershipLost(Interrupted):
    """The experiment was deleted, or this command lost its lock and another one took a run."""

    message = (
        "run {run} is now owned by another process; this one stops. Run the same command again to "
        "continue with the other runs"
    )


class CheckpointMismatch(QuorumlabError):
    """A checkpoint is missing, corrupt or from another run. The previous one is used."""

    handling = Handling.DEGRADED
    message = "checkpoint {path}: expected {expected}, found {found}"


class FileWriteError(QuorumlabError):
    """The disk is full or faulty, or the directory is not writable."""

    message = (
        "{place} cannot be written: {reason}. Progress is saved. Free disk space or choose "
        "another location, then run the same command again"
    )


class RunTimeout(RunFailed):
    """A run exceeds `limits.max_seconds` and fails. Other runs continue."""

    handling = Handling.DEGRADED
    message = (
        "run {run} exceeded limits.max_seconds={limit} at step {step} of {steps}. Raise the limit and "
        "run the same command again to continue it from its last checkpoint, or to start it over if it has none"
    )


class RunTooLarge(RunFailed):
    """A run exceeds `limits.memory_mb` and fails. Other runs continue."""

    handling = Handling.DEGRADED
    message = (
        "run {run} was stopped at step {step} of {steps}: its process used {held} MiB, more than "
        "limits.memory_mb={limit}. Raise the limit and run the same command again, or use fewer "
        "simulation.nodes or flows_per_node"
    )


class ModelFailed(RunFailed):
    """A user's model raised an exception or its process exited. Only that run fails."""

    handling = Handling.DEGRADED


class RunInvalid(RunFailed):
    """A run fails validation. `validation=strict` quarantines it; `warn` reports it."""

    handling = Handling.DEGRADED
    message = "{run}: {rule}: {detail}"


class ValidationFailed(QuorumlabError):
    """Great Expectations cannot open the ledger or check a rule."""

    message = "the ledger at {place} cannot be validated: {reason}"


class WorkerDied(QuorumlabError):
    """A worker process dies. Its runs move to another, up to `limits.attempts` times without progress."""

    handling = Handling.RETRIED
    message = "a worker died: {reason}"


class ExecutorStartError(ServiceUnavailable):
    """A worker process or Ray fails to start."""

    message = "{what} failed to start: {reason}. Use executor=inline to run without it"


class RayUnreachable(ServiceUnavailable):
    """No Ray cluster is at that address, or the token is wrong."""

    message = (
        "cannot connect to a Ray cluster at {place}: {reason}. Add this machine to the cluster with "
        "`ray start --address=HEAD:PORT --num-cpus=0`, and set RAY_AUTH_TOKEN to the cluster's token"
    )


class RayNodeDiffers(ServiceUnavailable):
    """A cluster node has different libraries or data files, and there is no other."""

    message = (
        "node {node} of the Ray cluster differs from this machine: {reason}. Install "
        "the same libraries on every node, or name your model's in requirements=[...]. Put large data "
        "files at the same paths"
    )

    def __init__(self, text: object = "", **fields: Any) -> None:
        super().__init__(text, **fields)
        self.reason = str(fields.get("reason", ""))


class ServiceLost(QuorumlabError):
    """Ray stops during the experiment."""

    message = "lost the connection to Ray: {reason}. " + RESUME_HINT


class DashboardFailed(ServiceUnavailable):
    """Streamlit fails to start, or exits."""

    message = "the dashboard is not running: {reason}"


class DashboardStale(QuorumlabError):
    """A dashboard page cannot read the ledger and shows cached data."""

    handling = Handling.DEGRADED
    message = "Stale, read at {time}: {reason}"


class PrefectUnreachable(ServiceUnavailable):
    """The Prefect server does not respond at start-up."""

    message = (
        "Prefect's server at {place} does not answer: {reason}. Start it, unset PREFECT_API_URL, "
        "or choose orchestrator=none"
    )


class PrefectLost(ServiceLost):
    """The Prefect server stops during the experiment."""

    handling = Handling.DEGRADED
    message = (
        "Prefect's server stopped, so the outcome of this experiment is recorded only in the ledger. "
        "Run `quorumlab reconcile` once the server is back"
    )


class PrefectUnseen(ServiceUnavailable):
    """The Prefect server rejects a table or a progress update."""

    handling = Handling.DEGRADED
    message = "not shown in Prefect: {what}: {reason}"


class MlflowAway(ServiceUnavailable):
    """MLflow does not respond, or its database or disk fails."""

    handling = Handling.DEGRADED
    message = (
        "not published to MLflow at {place}: {reason}. Results are safe in the ledger; run the "
        "same command again to publish them"
    )


class MlflowUnwatched(ServiceUnavailable):
    """MLflow fails during a live update. The experiment goes on, and the next update tries again."""

    handling = Handling.DEGRADED
    message = "cannot write to MLflow at {place}: {reason}"


class MlflowUnread(ServiceUnavailable):
    """MLflow fails during `quorumlab compare mlflow:NAME`."""

    message = "cannot read runs from MLflow at {place}: {reason}. Check MLFLOW_TRACKING_URI"


class MlflowUndeleted(ServiceUnavailable):
    """MLflow fails during `quorumlab clean NAME`. The rest of the experiment is deleted."""

    handling = Handling.DEGRADED
    message = (
        "not deleted from MLflow at {place}: {reason}. Delete the runs in MLflow; find them by the tag "
        "quorumlab.experiment"
    )


class HasPassword(ValueError):
    """A validator refuses a value that no message may repeat."""
