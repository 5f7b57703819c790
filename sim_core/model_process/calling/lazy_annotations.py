"""Read the signatures and annotations of users' code, whose annotations may not be evaluable.

From Python 3.14 on, an annotation is evaluated only when it is read. So a working model may name
what is imported for type checkers only, and `inspect.signature` or `__annotations__` then raises a
`NameError`. Always use these functions instead. They return such a name as a `ForwardRef`.
"""

from __future__ import annotations

import inspect
import sys
from typing import Any


def signature_of(function: Any) -> inspect.Signature:
    """Return the signature of a function or class."""
    if sys.version_info < (3, 14):
        return inspect.signature(function)
    import annotationlib

    return inspect.signature(function, annotation_format=annotationlib.Format.FORWARDREF)


def annotations_of(owner: Any) -> dict[str, Any]:
    """Return the annotations of a function or class. Any other value has none."""
    if sys.version_info < (3, 14):
        return getattr(owner, "__annotations__", {})
    import annotationlib

    if not callable(owner):
        return {}
    return annotationlib.get_annotations(owner, format=annotationlib.Format.FORWARDREF)
