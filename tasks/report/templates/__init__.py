"""Load the Jinja templates of this folder. They escape all text."""

from __future__ import annotations

import base64
import hashlib
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from quorumlab.sim_core.text.formatting import percent, plain
from quorumlab.sim_core.text.math_titles import as_plain

if TYPE_CHECKING:  # it is slow to import
    from jinja2 import Template

FOLDER = Path(__file__).parent


@cache
def template(name: str = "report") -> Template:
    """Return the compiled template of a page."""
    from jinja2 import Environment, FileSystemLoader

    environment = Environment(loader=FileSystemLoader(FOLDER), autoescape=True, trim_blocks=True)
    environment.filters |= {
        "percent": percent,
        "plain": plain,
        "digest": _digest,
        "as_plain": as_plain,
    }
    environment.policies["json.dumps_kwargs"] = {"separators": (",", ":"), "allow_nan": False}
    return environment.get_template(f"{name}.html.jinja")


def _digest(text: str) -> str:
    """Return the hash of a style or script, in the syntax of a content security policy."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"
