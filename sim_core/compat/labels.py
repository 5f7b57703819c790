"""Labels as 0.1.0 made them: without minus signs, and numbered where that made two alike."""

from __future__ import annotations

import re
from collections.abc import Sequence

SIGN = re.compile(r"(?:(?<=-)-|minus-)(?=[\d.]|inf)")


def current_label(asked: str, labels: Sequence[str]) -> str:
    """Return the label that an old one stands for, or else the one that was asked for.

    >>> current_label("v-2", ["v--2", "v-1"]), current_label("v-2-3", ["v--2", "v-1", "v-2"])
    ('v--2', 'v-2')
    """
    if asked in labels:
        return asked
    unsigned = [SIGN.sub("", label) for label in labels]
    for number, (label, old) in enumerate(zip(labels, unsigned, strict=True), 1):
        ending = f"-{number}" if unsigned.count(old) > 1 else ""
        if re.fullmatch("-?".join(map(re.escape, SIGN.split(label))) + ending, asked):
            return label
    return asked
