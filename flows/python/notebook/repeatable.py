"""Tell whether the top level of a script gives each run the values that it has given this process.

A run that imports a script executes its top level again. That is harmless for `PRICES = np.ones(3)`, but
not for these lines:

    NOISE = random.random()             # chance: each run would have another value
    TOWN = networkx.gnm_random_graph(9, 20)
    BEDS = int(os.environ["BEDS"])      # the surroundings: runs with the old value would be reused

A draw with a fixed seed is the same everywhere. A function of a library that is not listed here may do
anything, so it counts as chance. The user's own functions are read like the script.
"""

from __future__ import annotations

import ast
import inspect
import random
from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import ModuleType
from typing import Any

import numpy as np

from quorumlab.flows.python.imported.sources import DEFINITIONS, FUNCTIONS, sources_of
from quorumlab.flows.python.notebook.lookups import (
    UNKNOWN,
    is_of_own_module,
    module_of,
    root_of,
    value_at,
    word_of,
    words_in,
)
from quorumlab.flows.python.notebook.module_parts import all_parts

STEADY_PACKAGES = frozenset(
    {"__main__", "abc", "argparse", "builtins", "collections", "configparser", "copy", "csv"}
    | {"dataclasses", "datetime", "decimal", "enum", "fractions", "functools", "heapq", "itertools"}
    | {"json", "logging", "math", "operator", "os", "pathlib", "pickle", "queue", "random", "re"}
    | {"sqlite3", "statistics", "tempfile", "threading", "time", "tomllib", "types", "typing"}
    | {"io", "_io", "_thread", "posix", "posixpath", "genericpath", "warnings"}
    | {"attr", "networkx", "numba", "numpy", "pandas", "pydantic", "scipy", "simpy", "yaml"}
)
"""Apart from their draws, the functions of these packages give the same values in every process."""
OF_A_PROCESS = frozenset(
    {"mkdtemp", "mkstemp", "TemporaryDirectory", "NamedTemporaryFile", "getpid", "uuid4"}
    | {"time", "time_ns", "perf_counter", "monotonic", "now"}
)
"""What these return is meant for one process. Workers must not share it, and it is new at each start."""
SURROUNDINGS = frozenset(
    {"environ", "getenv", "today", "gethostname", "read_sql", "read_sql_query", "read_sql_table"}
)
"""What these return can change while all files stay the same."""
GENERATORS = (random.Random, np.random.Generator, np.random.RandomState)
SEEDING = ("seed", "Random", "default_rng", "RandomState", "SeedSequence", "PCG64", "Generator")
SEED_PARAMETERS = frozenset({"seed", "random_state", "rng"})
DRAWING = ("sample", "rvs", "urandom", "SystemRandom")
"""Functions that draw, although their module does not show it."""


def has_chance(nodes: Sequence[ast.AST], variables: Mapping[str, Any]) -> bool:
    """Return whether some nodes may draw without a fixed seed, or call a library that is not known."""
    calls = [node for node in nodes if isinstance(node, ast.Call)]
    seeded = {_generator_behind(c, variables) for c in calls if word_of(c.func) == "seed"}
    is_seeding = any(word_of(call.func) in SEEDING or _seeds_of(call) for call in calls)
    if is_seeding and words_in(nodes) & OF_A_PROCESS:  # the seed may come from the clock
        return True
    return any(_may_draw(call, variables, seeded - {None}) for call in calls)


def reads_surroundings(nodes: Sequence[ast.AST]) -> bool:
    """Return whether some nodes read the environment, the date or a server."""
    strings = (node.value for node in nodes if isinstance(node, ast.Constant))
    has_url = any(isinstance(each, str) and each.startswith("http") for each in strings)
    return has_url or bool(words_in(nodes) & SURROUNDINGS)


def varies_in(modules: Iterable[ModuleType], words: set[str]) -> bool:
    """Return whether values from the user's modules may vary. `words` name the functions that are called."""
    sources = [source for module in modules for source in sources_of(module)]
    executed = {source: list(outside_functions(source.tree)) for source in sources}
    waiting = [(s, n) for s in sources for n in ast.walk(s.tree) if isinstance(n, DEFINITIONS)]
    while True:
        words = words | words_in(node for nodes in executed.values() for node in nodes)
        called = [(source, node) for source, node in waiting if node.name in words]
        if not called:
            break
        waiting = [each for each in waiting if each not in called]
        for source, node in called:
            executed[source] += ast.walk(node)
    return any(
        has_chance(nodes, vars(source.module)) or reads_surroundings(nodes)
        for source, nodes in executed.items()
    )


def holds_generator(value: object) -> bool:
    """Return whether a value is or holds a random generator."""
    return any(isinstance(each, GENERATORS) for each in all_parts(value))


def outside_functions(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the nodes that are executed with a statement, which excludes the bodies of its functions."""
    yield node
    for child in ast.iter_child_nodes(node):
        if not (isinstance(node, FUNCTIONS) and child in node.body):
            yield from outside_functions(child)


def _may_draw(call: ast.Call, variables: Mapping[str, Any], seeded: set[str | None]) -> bool:
    name = word_of(call.func)
    if name in SEEDING:
        seeds = [*call.args, *(each.value for each in call.keywords)]
        return not seeds or ast.unparse(seeds[0]) == "None"
    generator = _generator_behind(call, variables)
    if generator is not None:
        return generator not in seeded
    root = variables.get(root_of(call.func) or "")
    if name in OF_A_PROCESS or isinstance(root, GENERATORS) or is_of_own_module(root):
        return False
    callee = value_at(call.func, variables)
    if module_of(callee) != "__main__" and (name in DRAWING or _takes_seed(callee)):
        return not _seeds_of(call)
    return name in ("hash", "id") or module_of(root).partition(".")[0] not in STEADY_PACKAGES


def _generator_behind(call: ast.Call, variables: Mapping[str, Any]) -> str | None:
    """Return the package whose global generator a call uses, as `random.gauss()` does."""
    callee = value_at(call.func, variables)
    if isinstance(getattr(callee, "__self__", None), random.Random):
        return "random"
    is_method = isinstance(value_at(getattr(call.func, "value", call), variables), GENERATORS)
    is_of_numpy = isinstance(getattr(callee, "__self__", None), np.random.RandomState)
    if is_of_numpy or (module_of(callee).startswith("numpy.random") and not is_method):
        return "numpy"
    return None


def _seeds_of(call: ast.Call) -> list[ast.expr]:
    given = (each.value for each in call.keywords if each.arg in SEED_PARAMETERS)
    return [each for each in given if ast.unparse(each) != "None"]


def _takes_seed(callee: object) -> bool:
    if callee is UNKNOWN or not callable(callee):
        return False
    try:
        return not SEED_PARAMETERS.isdisjoint(inspect.signature(callee).parameters)
    except (TypeError, ValueError):  # a compiled function need not have a signature
        return False
