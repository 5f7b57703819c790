"""Columns of result files that the first release wrote."""

from __future__ import annotations

from typing import Any

DIGESTS = ("alert", "proposal", "support", "vote", "decision", "metrics")
DIGEST_BYTES = 32


def with_digest_columns(blocks: Any) -> Any:
    """Return an Arrow batch of the built-in model's blocks, with a column for each part of `digests`."""
    from pyarrow.compute import binary_slice

    for number, name in enumerate(DIGESTS):
        start = number * DIGEST_BYTES
        blocks = blocks.append_column(
            name, binary_slice(blocks["digests"], start, start + DIGEST_BYTES)
        )
    return blocks
