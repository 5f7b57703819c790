"""The error that hostile input has to end with."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from quorumlab.sim_core.errors import QuorumlabError

MAX_CHARACTERS = 1_500


@contextmanager
def refused(error: type[QuorumlabError], name: str = "", case: object = "") -> Iterator[None]:
    """Expect an error with a short printable message.

    Args:
        error: Type of the error.
        name: Text that the message contains.
        case: Input, shown when it is accepted.
    """
    try:
        yield
    except error as refusal:
        message = str(refusal)
        assert name in message, case
        assert message.isprintable(), case
        assert len(message) < MAX_CHARACTERS, case
    else:
        pytest.fail(f"accepted: {case!r:.200}")
