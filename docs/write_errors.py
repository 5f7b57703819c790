"""Write docs/reference/errors.md from the errors in the code.

.venv/bin/python docs/write_errors.py
"""

from __future__ import annotations

from pathlib import Path

from quorumlab.sim_core import errors
from quorumlab.sim_core.errors import Handling, QuorumlabError, RunFailed

PAGE = Path(__file__).resolve().parent / "reference" / "errors.md"
HEAD = """# Errors

Each message says what went wrong and what to do. An error is handled in one of three ways:

- **retried**: quorumlab tries again. If that fails too, the run or the command ends.
- **degraded**: the experiment continues without the affected part, and warns you.
- **fatal**: the command ends. Saved results are kept.

Mistakes in keys, values, data files and names are not listed: they fail with [exit code 2](commands.md#exit-codes). Most are found before anything starts, but a misspelt metric may show only after the first runs.

| Class in `sim_core/errors.py` | Cause | Handling | Exit code |
|---|---|---|---|
"""


def generated() -> str:
    """Return the page."""
    rows = [kind for kind in vars(errors).values() if is_row(kind)]
    return HEAD + "".join(map(_row, rows))


def is_row(kind: object) -> bool:
    """Return whether something is an error with a message."""
    return isinstance(kind, type) and issubclass(kind, QuorumlabError) and bool(kind.message)


def _row(kind: type[QuorumlabError]) -> str:
    event = " ".join((kind.__doc__ or "").split())
    goes_on = kind.handling is Handling.DEGRADED and not issubclass(kind, RunFailed)
    code = 0 if goes_on else kind.exit_code
    return f"| `{kind.__name__}` | {event} | {kind.handling} | {code} |\n"


if __name__ == "__main__":
    PAGE.write_text(generated(), "utf-8")
