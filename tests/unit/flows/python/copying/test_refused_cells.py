"""What cannot be written into a model's file is refused with the reason."""

import pytest

from quorumlab import UserError
from quorumlab.flows.python.copying.model_file import model_file
from tests.unit.flows.python.copying.test_model_file import WORKSPACE, notebook  # noqa: F401 - a fixture

REFUSED = {
    "count changes a nonlocal variable": [
        "def counter():\n n = 0\n def count():\n  nonlocal n\n  n += 1\n return count",
        "tick = counter()",
        "def f(): tick()",
    ],
    "hides which variables are meant": [
        "import sys",
        "def f(rule='a'): return getattr(sys.modules[__name__], rule)",
    ],
    "A, which f reads.*source": ["exec('class A: pass')", "def f(): return A()"],
    "making it again fails with ZeroDivisionError": [
        "class A:\n def __reduce__(self): return divmod, (1, 0)",
        "a = A()",
        "def f(): return a",
    ],
    "only, which f reads": [
        "class A:\n def __reduce__(self): return 'only'",
        "only = A()",
        "def f(): return only",
    ],
}


@pytest.mark.parametrize("words", REFUSED)
def test_cells_are_refused(notebook, words):  # noqa: F811
    with pytest.raises(UserError, match=words):
        model_file("f", notebook(*REFUSED[words]), {}, WORKSPACE)
