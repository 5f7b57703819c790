"""Write docs/reference/errors.md from the errors in the code.

.venv/bin/python docs/write_errors.py
"""

from __future__ import annotations

from pathlib import Path

from quorumlab.sim_core import errors
from quorumlab.sim_core.errors import Handling, QuorumlabError, RunFailed

PAGE = Path(__file__).resolve().parent / "reference" / "errors.md"
HEAD = """# Errors

Each message says what went wrong and what to do. Mistakes in your input are not listed: they have [exit code 2](commands.md#exit-codes). The number after each class of `sim_core/errors.py` is its exit code.
"""
HEADINGS = {
    Handling.FATAL: "The command ends, and keeps saved results",
    Handling.RETRIED: "quorumlab tries again before it gives up",
    Handling.DEGRADED: "The experiment goes on, with a warning",
}


def generated() -> str:
    """Return the page."""
    kinds = [kind for kind in vars(errors).values() if is_row(kind)]
    sections = [
        f"\n## {HEADINGS[handling]}\n\n"
        + "".join(_row(kind) for kind in kinds if kind.handling is handling)
        for handling in sorted(Handling, key=list(HEADINGS).index)
    ]
    return HEAD + "".join(sections)


def is_row(kind: object) -> bool:
    """Return whether something is an error with a message."""
    return isinstance(kind, type) and issubclass(kind, QuorumlabError) and bool(kind.message)


def _row(kind: type[QuorumlabError]) -> str:
    cause = " ".join((kind.__doc__ or "").split()).partition(". ")[0].removesuffix(".")
    goes_on = kind.handling is Handling.DEGRADED and not issubclass(kind, RunFailed)
    code = 0 if goes_on else kind.exit_code
    return f"- `{kind.__name__}` ({code}): {cause}.\n"


if __name__ == "__main__":
    PAGE.write_text(generated(), "utf-8")
