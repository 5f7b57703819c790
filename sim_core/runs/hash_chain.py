"""The hash chain of a run: one block per step, linked to the previous block.

It is documented in docs/reference/ledger.md and can be recomputed from the database alone:

    digest(kind) = SHA-256(kind name in ASCII || number of entries as uint32 || records)
    hash(step)   = SHA-256(hash(step - 1) || step as uint64 || digest of each kind, in the model's order)
    hash(-1)     = SHA-256(run key as 32 bytes)
"""

from __future__ import annotations

import hashlib
import struct
from collections.abc import Sequence
from typing import NamedTuple

HASH_BYTES = 32


def first_hash(run_key: str) -> bytes:
    """Return the hash before step 0 of the run with this key (64 hexadecimal digits)."""
    return hashlib.sha256(bytes.fromhex(run_key)).digest()


def block_hash(previous: bytes, step: int, digests: bytes) -> bytes:
    """Return a block's hash from the previous hash and its concatenated entry digests."""
    return hashlib.sha256(previous + struct.pack("<Q", step) + digests).digest()


class Block(NamedTuple):
    """The block of one step."""

    step: int
    previous: bytes
    hash: bytes
    digests: bytes
    """Concatenated digests of all entry kinds, 32 bytes each."""


def chain_blocks(head: bytes, first_step: int, digests: Sequence[bytes]) -> tuple[Block, ...]:
    """Return the blocks that extend the chain from `head`."""
    blocks = []
    for step, digest in enumerate(digests, first_step):
        current = block_hash(head, step, digest)
        blocks.append(Block(step, head, current, digest))
        head = current
    return tuple(blocks)
