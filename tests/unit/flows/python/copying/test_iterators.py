"""Iterators of `itertools` go on from their position, in model files and in checkpoints."""

import itertools
import runpy
from decimal import Decimal
from fractions import Fraction

import numpy as np
import pytest

from quorumlab import UserError
from quorumlab.flows.python.copying.model_file import model_file
from tests.support.own_models.pickles import dumps, loads
from tests.unit.flows.python.copying.test_model_file import WORKSPACE, notebook  # noqa: F401

IMPORTS = "from itertools import *; from decimal import Decimal; from fractions import Fraction"
NAMES = vars(itertools) | {"Decimal": Decimal, "Fraction": Fraction, "np": np}
ALWAYS_COPIED = [
    "count()",
    "count(-5)",
    "count(True)",
    "count(10, -3)",
    "count(1, 0)",
    "count(2**70)",
    "count(0.5)",
    "count(0, 1.0)",
    "count(1e-05, 1e-05)",
    "count(float('inf'))",
    "count(1j)",
    "count(Decimal('0.10'), Decimal('0.01'))",
    "count(Fraction(1, 3), Fraction(1, 2))",
    "count(np.float32(1), np.int8(2))",
    "repeat([1])",
    "repeat(None, 3)",
    "repeat(repeat, 1)",
]
HOLDERS = {
    "container": ("x = {'a': [c], 'b': (c,)}", "next(x['a'][0]), next(x['b'][0])"),
    "object": ("class A: pass\nx = A(); x.ids = c", "next(x.ids), next(c)"),
    "class": ("class A: ids = c", "next(A.ids), next(c)"),
    "bound method": ("x = c.__next__", "x(), next(c)"),
    "partial": ("import functools; x = functools.partial(next, c)", "x(), next(c)"),
    "default": ("def x(ids=c): return next(ids)", "x(), next(c)"),
    "default dictionary": (
        "import collections; x = collections.defaultdict(c.__next__); x['a']",
        "x['a'], x['b'], next(c)",
    ),
    "data class": (
        "from dataclasses import *\n@dataclass\nclass A: id: int = field(default_factory=c.__next__)",
        "A().id, A().id, next(c)",
    ),
}


def result_of_file(model):
    (file := model_file("f", model, {}, WORKSPACE)).write()
    return runpy.run_path(str(file.path))["f"]()


def first_items(iterator):
    return repr(list(itertools.islice(iterator, 4)))


@pytest.mark.parametrize("source", ALWAYS_COPIED)
def test_iterator_goes_on_in_a_model_file(notebook, source):  # noqa: F811
    model = notebook(
        f"{IMPORTS}; import numpy as np; c = {source}; next(c)",
        "def f(): return repr(list(islice(c, 4)))",
    )
    assert result_of_file(model) == model()


@pytest.mark.parametrize("source", ALWAYS_COPIED)
def test_iterator_goes_on_after_a_checkpoint(source):
    iterator = eval(source, NAMES)
    next(iterator)
    assert first_items(loads(dumps(iterator, ()))) == first_items(iterator)


@pytest.mark.parametrize("name", HOLDERS)
def test_counter_inside_another_value_stays_one_counter(notebook, name):  # noqa: F811
    holder, result = HOLDERS[name]
    model = notebook(IMPORTS, "c = count(7); next(c)", holder, f"def f(): return {result}")
    assert result_of_file(model) == model()


@pytest.mark.parametrize(
    ("source", "written"),
    [
        ("count(1)", "count(2)"),
        ("count(0.5)", "count(1.5, 1)"),
        ("count(1, 2)", "count(3, 2)"),
        ("repeat(1)", "repeat(1)"),
        ("repeat(1, 3)", "repeat(1, 2)"),
    ],
)
def test_iterator_is_written_as_in_earlier_releases(notebook, source, written):  # noqa: F811
    """Another spelling would change the keys of stored runs."""
    model = notebook(IMPORTS, f"c = {source}; next(c)", "def f(): return next(c)")
    assert f"\nc = _{written}\n" in model_file("f", model, {}, WORKSPACE).text


# The file restores a position with `__setstate__`, which Python 3.12 deprecates. Only the tests turn
# that warning into an error, and only the execution of the file may ignore it.
@pytest.mark.filterwarnings("ignore:Pickle, copy, and deepcopy:DeprecationWarning:<run_path>")
@pytest.mark.parametrize(
    "source", ["cycle('abc')", "cycle('a')", "chain('ab', 'cd')", "islice(count(), 1, 9, 2)"]
)
def test_other_iterator_goes_on_or_is_refused_by_name(notebook, source):  # noqa: F811
    model = notebook(
        IMPORTS, f"c = [{source}]; next(c[0]), next(c[0])", "def f(): return list(islice(c[0], 4))"
    )
    with pytest.raises(UserError, match=r"c, which f reads.* an itertools\..*inside the model"):
        model_file("f", model, {}, WORKSPACE)
