"""Determine whether a script's top level gives each run the same values as it gave this process.

A run that imports a script executes its top level again. That is harmless for
`PRICES = np.ones(3)`, but not for these lines:

    NOISE = random.random()          # random: each run would have a different value
    TOWN = networkx.gnm_random_graph(9, 20)
    BEDS = int(os.environ["BEDS"])   # external input: runs with the old value would be reused

A random number that is drawn with a fixed seed is the same in every process. If a library is not
listed in this module, its functions may do anything, so they count as random. The user's functions
are analysed in the same way as the script.
"""

from __future__ import annotations

import ast
import random
from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import ModuleType
from typing import Any

import numpy as np

from quorumlab.flows.python.copying.lookups import (
    UNKNOWN,
    is_of_own_module,
    module_of,
    root_of,
    value_at,
    word_of,
    words_in,
)
from quorumlab.flows.python.copying.module_parts import all_parts
from quorumlab.flows.python.imported.sources import DEFINITIONS, FUNCTIONS, sources_of
from quorumlab.sim_core.model_process.calling.lazy_annotations import signature_of

STEADY_PACKAGES = frozenset(
    {"__main__", "abc", "argparse", "builtins", "collections", "configparser", "copy", "csv"}
    | {"dataclasses", "datetime", "decimal", "enum", "fractions", "functools", "heapq", "itertools"}
    | {"json", "logging", "math", "operator", "os", "pathlib", "pickle", "queue", "random", "re"}
    | {"sqlite3", "statistics", "tempfile", "threading", "time", "tomllib", "types", "typing"}
    | {"io", "_io", "_thread", "posix", "posixpath", "genericpath", "warnings"}
    | {"attr", "networkx", "numba", "numpy", "pandas", "pydantic", "scipy", "simpy", "yaml"}
)
"""Packages whose functions give the same values in every process, apart from random draws."""
OF_A_PROCESS = frozenset(
    {"mkdtemp", "mkstemp", "TemporaryDirectory", "NamedTemporaryFile", "getpid", "uuid4"}
    | {"time", "time_ns", "perf_counter", "monotonic", "now"}
)
"""Functions whose results are specific to one process. Workers must not share these results, and
they differ at each start."""
SURROUNDINGS = frozenset(
    {"environ", "getenv", "today", "gethostname", "read_sql", "read_sql_query", "read_sql_table"}
)
"""Names of external inputs, which can change while all files stay the same."""
GENERATORS = (random.Random, np.random.Generator, np.random.RandomState)
SEEDING = ("seed", "Random", "default_rng", "RandomState", "SeedSequence", "PCG64", "Generator")
SEED_PARAMETERS = frozenset({"seed", "random_state", "rng"})
DRAWING = ("sample", "rvs", "urandom", "SystemRandom")
"""Functions that draw random numbers, although that is not evident from their module."""


def has_chance(nodes: Sequence[ast.AST], variables: Mapping[str, Any]) -> bool:
    """Return whether the nodes may draw unseeded random numbers, or call an unknown library."""
    calls = [node for node in nodes if isinstance(node, ast.Call)]
    seeded = {_generator_behind(c, variables) for c in calls if word_of(c.func) == "seed"}
    is_seeding = any(word_of(call.func) in SEEDING or _seeds_of(call) for call in calls)
    if is_seeding and words_in(nodes) & OF_A_PROCESS:  # the seed may come from the clock
        return True
    return any(_may_draw(call, variables, seeded - {None}) for call in calls)


def reads_surroundings(nodes: Sequence[ast.AST]) -> bool:
    """Return whether the nodes read environment variables, the date, or data from a server."""
    strings = (node.value for node in nodes if isinstance(node, ast.Constant))
    has_url = any(isinstance(string, str) and string.startswith("http") for string in strings)
    return has_url or bool(words_in(nodes) & SURROUNDINGS)


def varies_in(modules: Iterable[ModuleType], words: set[str]) -> bool:
    """Return whether values from the user's modules may differ between imports.

    Args:
        modules: The user's modules to check. If they import other modules written by the user,
            those are checked too.
        words: The names that the script uses. Functions with these names are assumed to be called.
    """
    sources = [source for module in modules for source in sources_of(module)]
    executed = {source: list(outside_functions(source.tree)) for source in sources}
    waiting = [(s, n) for s in sources for n in ast.walk(s.tree) if isinstance(n, DEFINITIONS)]
    while True:
        words = words | words_in(node for nodes in executed.values() for node in nodes)
        called = [(source, node) for source, node in waiting if node.name in words]
        if not called:
            break
        waiting = [definition for definition in waiting if definition not in called]
        for source, node in called:
            executed[source] += ast.walk(node)
    return any(
        has_chance(nodes, vars(source.module)) or reads_surroundings(nodes)
        for source, nodes in executed.items()
    )


def holds_generator(value: object) -> bool:
    """Return whether a value is or holds a random generator."""
    return any(isinstance(part, GENERATORS) for part in all_parts(value))


def outside_functions(node: ast.AST) -> Iterator[ast.AST]:
    """Yield a node and its descendants, except for the bodies of functions."""
    yield node
    for child in ast.iter_child_nodes(node):
        if not (isinstance(node, FUNCTIONS) and child in node.body):
            yield from outside_functions(child)


def _may_draw(call: ast.Call, variables: Mapping[str, Any], seeded: set[str | None]) -> bool:
    name = word_of(call.func)
    if name in SEEDING:
        seeds = [*call.args, *(keyword.value for keyword in call.keywords)]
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
    seeds = (keyword.value for keyword in call.keywords if keyword.arg in SEED_PARAMETERS)
    return [seed for seed in seeds if ast.unparse(seed) != "None"]


def _takes_seed(callee: object) -> bool:
    if callee is UNKNOWN or not callable(callee):
        return False
    try:
        return not SEED_PARAMETERS.isdisjoint(signature_of(callee).parameters)
    except TypeError, ValueError:  # a compiled function need not have a signature
        return False
