"""Refuse those checkpoints of earlier releases from which a run may go on wrongly.

Up to 0.6.0, releases lost two kinds of state, and the three steps that check a checkpoint seldom notice either:
pandas' record of shared memory (`data_frames`), and the defaults of generated constructors
(`class_fields`). They also did not check shared warm-ups, so a checkpoint from after an intervention may
come from a run that was wrong already. Such a run starts over.

Up to 0.7.0, some views of arrays became copies (`shared_memory`), and a run did not note its counters
(`reading/counters.py`). The snapshot no longer shows either, so the run starts over if the model's code has
a name that is needed to make such a view or a counter. Comments and strings do not count. All other
checkpoints are used.

A checkpoint of today has `FORMAT` in its header. `user_models/restored.py` judges stored results.
"""

from __future__ import annotations

import ast
import re
import warnings
from collections.abc import Collection, Iterable
from pathlib import Path

from ..protocol import Unusable, Values
from . import data_frames, global_state
from .obstacles import Obstacle

FORMAT = 3
EARLIER = "an earlier release has saved it"
COUNTERS = re.compile(rb"\bCounter\b|\bdefaultdict(\(\s*(int|lambda)|\s+as)\b")
TYPE_CODE = r"[<>=]?([a-zA-Z]\d+|\?|(float|u?int|bool)\d*)"
VIEWS = re.compile(
    rb"\b(recarray|rec|to_records|recfunctions|(gen|rec)from(txt|csv)|ma|(to_)?masked_array"
    rb"|MaskedArray|stride_tricks|frombuffer|as_array|(open_)?memmap|mmap_mode|asmatrix)\b"
    rb"|[(,]\s*buffer\s*=|\.(matrix|view|numpy)\(|\bclass\s[^:]*\bndarray\b"
    rb"|\bdtype\s*(\(|=\s*([\[{(A-Z]|list\(|[\"'][^\"']*,))"
    # The field of a structured array, as in ("cash", "f8") or ("cash", float)
    rb"|\(\s*[\"']\w+[\"']\s*,\s*([\"']" + TYPE_CODE.encode() + rb"[\"']"
    rb"|(float|int|bool|object|(np|numpy)\.(float|u?int|bool)\w*)\s*[,)])"
)
TAKE_CODE = ("eval", "exec", "getattr", "import_module", "__import__")
"""The functions whose strings are names or code."""


class _WithoutWords(ast.NodeTransformer):
    """Reduces each string to what tells the type of a structured array: a type code, or a comma."""

    def visit_Call(self, node: ast.Call) -> ast.AST:
        name = getattr(node.func, "id", None) or getattr(node.func, "attr", None)
        return node if name in TAKE_CODE else self.generic_visit(node)

    def visit_Constant(self, node: ast.Constant) -> ast.AST:
        if isinstance(node.value, str) and not re.fullmatch(TYPE_CODE, node.value):
            return ast.Constant("," if "," in node.value else "_")
        return node


def _code_of(source: bytes) -> bytes:
    """Return a source without comments and the words in strings, or all of it if it is not Python."""
    if source.lstrip().startswith(b"{"):  # a notebook, whose code is in strings
        return source
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            return ast.unparse(_WithoutWords().visit(ast.parse(source))).encode()
    except (SyntaxError, ValueError, RecursionError):
        return source


def may_have_counters(sources: Collection[bytes]) -> bool:
    """Return whether source files may make counters, whose zeros 0.7.0 has left out."""
    suspects = (each for each in sources if b"Counter" in each or b"defaultdict" in each)
    return any(COUNTERS.search(_code_of(each)) for each in suspects)


def may_have_views(sources: Collection[bytes]) -> bool:
    """Return whether source files may make views of arrays that 0.7.0 has saved as copies."""
    has_numpy = any(b"numpy" in each for each in sources)
    return has_numpy and any(VIEWS.search(_code_of(each)) for each in sources)


def expect_nothing_at_risk(state: Values, files: Iterable[str]) -> None:
    """Check a state of 0.7.0 or earlier, given the files of the model's own modules.

    Raises:
        Unusable: The run must start over.
    """
    sources = [Path(file).read_bytes() for file in files]
    if may_have_counters(sources):
        raise Unusable(f"{EARLIER} without noting which metrics come from a Counter")
    if "saved" not in state and may_have_views(sources):
        raise Unusable(f"{EARLIER}, and may have turned views of arrays into copies")


def expect_complete(
    state: Values, modules: Collection[str], own: Collection[str], *, is_after_change: bool
) -> None:
    """Check a state without a format, before it is restored.

    Args:
        state: The loaded snapshot.
        modules: The modules that its pickle names.
        own: The model's own modules.
        is_after_change: Whether the snapshot was taken after the run's intervention.

    Raises:
        Unusable: The run must start over.
    """
    if is_after_change:
        raise Unusable(f"{EARLIER} after a warm-up that was not checked")
    if "saved" in state:  # the model has saved itself
        return
    has_frames = any(name.startswith(data_frames.INTERNALS) for name in modules)
    if has_frames and data_frames.copies_on_write():
        raise Unusable(f"{EARLIER} without the record of which data frames share memory")
    try:
        lost = global_state.class_defaults(own).keys() - state.get("variables", {}).keys()
    except Obstacle as obstacle:
        raise Unusable(f"{EARLIER} without the state of {obstacle.path}") from obstacle
    if lost:
        name = global_state.path_of(min(lost, key=str)).partition(".__")[0]
        raise Unusable(f"{EARLIER} without the defaults of {name}")
