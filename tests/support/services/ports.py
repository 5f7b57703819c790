"""Ports for test servers."""

from __future__ import annotations

import random
import socket

FIRST, LAST = 20_000, 32_000
"""Above Ray's worker ports and below the ephemeral range."""


def free_port() -> int:
    """Return an unused port outside the ephemeral range."""
    numbers = random.SystemRandom()  # parallel tests must not try the same ports
    while True:
        port = numbers.randint(FIRST, LAST)
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        return port
