"""Keep the scripts of 0.4.0 and 0.5.0 working, whose runs imported the script's own file.

An import skips all that stands under `if __name__ == "__main__":`, so today a script's model is carried
like one from cells. The import remains for two cases, if it takes nothing from the model:

- **The model cannot be carried whole.** The top of the script loads 100 MB or opens a database, or it
  does something that leaves no value behind, such as `config.load("rates.yaml")`.
- **The workspace has runs of the imported script.** Their keys have its name, so only an import reuses them.

Whether the guard takes anything is read from the script's text. In this one, the model reads `PRICES`
and `LIMIT`:

    PRICES, LIMIT = np.load("prices.npy"), 5
    if __name__ == "__main__":
        print(LIMIT)           # harmless: a number cannot change
        tidy(PRICES)           # a doubt: no stored run is reused, and an import gets a warning
        LIMIT = 10             # a change: the script is never imported
"""

from __future__ import annotations

import ast
import builtins
import logging
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import EnumType
from functools import cached_property
from types import FunctionType, ModuleType
from typing import Any

import psutil

from quorumlab.flows.python.imported.sources import DEFINITIONS, FUNCTIONS, is_own, names_bound_by
from quorumlab.flows.python.notebook.cells import Cells
from quorumlab.flows.python.notebook.definitions import globals_in
from quorumlab.flows.python.notebook.script import Script, statements_in
from quorumlab.flows.python.notebook.set_up import IMMUTABLE, ONLY_MESSAGES, SetUp

ARGUMENTS = frozenset({"argv", "parse_args", "parse_known_args", "docopt", "input", "stdin"})
"""With these, the top of a script reads what only its own process has."""
CHANCE = frozenset({"random", "sample", "now", "today", "environ", "getenv", "hash", "id"})
STEADY_PACKAGES = frozenset(
    {"builtins", "abc", "collections", "dataclasses", "enum", "functools", "itertools", "json"}
    | {"logging", "math", "numba", "numpy", "os", "pandas", "pathlib", "typing", "yaml"}
)
"""Apart from `CHANCE`, their functions give the same values in every process."""
OF_A_PROCESS = frozenset(
    {"mkdtemp", "mkstemp", "TemporaryDirectory", "NamedTemporaryFile", "getpid", "uuid4"}
    | {"time", "perf_counter", "monotonic", "now"}
)
"""What these return is meant for one process. Workers must not share it, and it is new at each start."""
BY_NAME = frozenset({"globals", "eval", "exec", "modules", "import_module", "__import__"})
"""With these, code reads or sets variables and modules that its text does not name."""
FILE_NAME = frozenset({"stem", "with_suffix", "splitext", "basename"})
CLOCK_SECONDS = 5.0
"""The start of a process is known only roughly, and a file server's clock may be ahead."""


@dataclass(frozen=True)
class ImportedScript:
    """A script that runs can import, and the name of its model there."""

    cells: Cells
    script: Script
    name: str

    @classmethod
    def of(cls, cells: Cells, model: object) -> ImportedScript | None:
        """Return the script, or None if an import would not define this model or not be safe."""
        script = cells.script
        if script is None or not script.path.is_file():
            return None
        if script.path.stat().st_mtime > psutil.Process().create_time() + CLOCK_SECONDS:
            return None  # it was edited while it ran
        first, *rest = getattr(model, "__qualname__", "").split(".")
        found = cells.variables.get(first)
        for part in rest:
            found = getattr(found, part, None)
        aliases = [name for name, value in cells.variables.items() if value is model]
        defined = {name for node in script.imported for name in names_bound_by(node)}
        for name in [".".join([first, *rest]), *aliases] if found is model else aliases:
            if name.partition(".")[0] in defined:
                return cls(cells, script, name)
        return None

    @property
    def program(self) -> str:
        """The model as `--model` takes it."""
        return f"{self.script.path}:{self.name}"

    @cached_property
    def executed_by_import(self) -> set[ast.AST]:
        """The statements outside the guard, with those of the functions that they call."""
        calls = (node for node in self.script.imported if not isinstance(node, DEFINITIONS))
        names = self._reached({name for node in calls for name in _reads(node)}, self._definitions)
        called = (node for name in names for node in self._definitions.get(name, ()))
        top = statements_in(ast.Module(self.script.imported, []), FUNCTIONS)
        return {*top, *(part for node in called for part in statements_in(node))}

    @cached_property
    def changes(self) -> list[str]:
        """What the model reads, and an import would certainly have differently."""
        assigned = {name for node in self.script.guarded for name in names_bound_by(node)}
        for node in self._only_in_script:
            for part in ast.walk(node):
                if isinstance(part, ast.Global):
                    assigned.update(part.names)
                elif isinstance(getattr(part, "ctx", None), ast.Store | ast.Del):
                    assigned.update(_reads(node) & {_root_of(part)})
        imports = (n for n in self.script.guarded if isinstance(n, ast.Import | ast.ImportFrom))
        again = {name for node in imports for name in names_bound_by(node)} & self._at_top.keys()
        found = sorted((assigned - again) & self._read_by_model)
        parts = [part for node in self._only_in_script for part in ast.walk(node)]
        if "*" in assigned or _words_in(parts) & {"globals", "exec", "modules"}:
            found.append("any variable")
        if ARGUMENTS & _words_in(self._run_by_import) and len(sys.argv) > 1:
            found.append("its command line")
        set_up = SetUp(self.cells, self.script, self._modules)
        settings = (n for n in (*set_up.carried, *set_up.left_out) if n in parts)
        return found + [
            f"`{text}`" for text in map(ast.unparse, settings) if not text.startswith(ONLY_MESSAGES)
        ]

    @cached_property
    def doubts(self) -> list[str]:
        """What the model reads, and the guarded lines use in a way that could change it."""
        used = set()
        for node in self._only_in_script:
            harmless = set(self._harmless_uses(node))
            names = (n for n in ast.walk(node) if isinstance(n, ast.Name) and n not in harmless)
            used |= {name.id for name in names} & _reads(node)
        values = {name: self.cells.variables.get(name) for name in used}
        return sorted(
            name
            for name, value in values.items()
            if (name in self._read_by_model and self._can_change(value))
            or (self._reads_own_module and _is_of_own_module(value))
        )

    @property
    def does_more_than_values(self) -> bool:
        """Whether an import gives the model something that its present values may lack, and loses nothing."""
        made = _words_in(self._run_by_import)
        if self.changes or self.doubts or made & {"random", "sample"}:
            return False
        called = [node.func for node in self._run_by_import if isinstance(node, ast.Call)]
        for root in (_root_of(each) for each in called if not _words_in([each]) & OF_A_PROCESS):
            if not self._is_steady(root) and not _is_of_own_module(
                self.cells.variables.get(root or "")
            ):
                return False  # such as a random graph, of which each run would get another
        functions = (
            node for name in self._read_by_model for node in self._definitions.get(name, ())
        )
        words = _words_in(part for node in functions for part in ast.walk(node))
        return bool(
            _words_in(called) & OF_A_PROCESS
            or words & BY_NAME
            or ("__file__" in words and words & FILE_NAME)
            or any(map(self._has_hidden_effect, self.executed_by_import))
        )

    def _has_hidden_effect(self, node: ast.AST) -> bool:
        """Return whether a statement may change a module or a logger that the model uses."""
        known, packages = self.cells.variables, {each.partition(".")[0] for each in self._modules}
        if isinstance(node, DEFINITIONS):  # a decorator that only registers leaves no trace
            is_carried = isinstance(node, ast.ClassDef) and node.name in self._read_by_model
            roots = [_root_of(getattr(each, "func", each)) for each in node.decorator_list]
            homes = {_module_of(known[root]).partition(".")[0] for root in roots if root in known}
            others = homes - sys.stdlib_module_names - {"__main__", "quorumlab"}
            return bool(others) and not is_carried and self.cells.has_defined(known.get(node.name))
        if not isinstance(node, ast.Expr) or not isinstance(node.value, ast.Call):
            return False
        call = node.value
        is_setattr = _root_of(call.func) == "setattr" and call.args
        name = _root_of(call.args[0] if is_setattr else call.func) or ""
        value = known.get(name)
        if isinstance(value, logging.Logger):
            return name in self._read_by_model
        if is_setattr and name in known:
            return _module_of(value).partition(".")[0] in packages - {"__main__"}
        return self._reads_own_module and _is_of_own_module(value)

    @property
    def _reads_own_module(self) -> bool:
        return any(map(_is_of_own_module, map(self.cells.variables.get, self._read_by_model)))

    @property
    def is_same_as_in_memory(self) -> bool:
        """Whether an import gives the model the very values that this process has."""
        if self.changes or self.doubts or (ARGUMENTS | CHANCE) & _words_in(self._run_by_import):
            return False
        calls = (node for node in self._run_by_import if isinstance(node, ast.Call))
        return all(self._is_steady(_root_of(call.func)) for call in calls)

    def _is_steady(self, name: str | None) -> bool:
        """Return whether the functions behind a variable give the same values in every process."""
        if name is None:  # a method of a literal, or of what another call has returned
            return True
        value = self.cells.variables.get(name, getattr(builtins, name, None))
        if self.cells.has_defined(value):  # its body is among `_run_by_import`
            return True
        return _module_of(value).partition(".")[0] in STEADY_PACKAGES

    def _harmless_uses(self, node: ast.AST) -> Iterator[ast.AST]:
        """Yield the expressions whose value is only printed, measured, called, or passed as the model."""
        for part in ast.walk(node):
            match part:
                case ast.Call(ast.Name("print" | "len"), arguments):
                    yield from arguments
                case ast.Call(function):
                    yield function
                case ast.FormattedValue(value) | ast.Attribute(value, "shape" | "size"):
                    yield value
                case ast.keyword("model", value):
                    yield value

    def _can_change(self, value: object) -> bool:
        if isinstance(value, tuple | frozenset):
            return any(map(self._can_change, value))
        if isinstance(value, (FunctionType, ModuleType, EnumType, *IMMUTABLE)):
            return False
        return self.cells.has_defined(value) or not callable(value)

    @cached_property
    def _at_top(self) -> dict[str, list[ast.stmt]]:
        """For each variable, the imported statements that set it, or may change or share its value."""
        found: dict[str, list[ast.stmt]] = {}
        for node in self.script.imported:
            names = set(names_bound_by(node))
            if not isinstance(node, DEFINITIONS):
                names |= {n for n in _reads(node) if self._can_change(self.cells.variables.get(n))}
            for name in names:
                found.setdefault(name, []).append(node)
            if isinstance(node, ast.Expr):  # such as `load_data()`, which sets other variables
                for name in self._reached(_reads(node), self._definitions):
                    if self._can_change(self.cells.variables.get(name)):
                        found.setdefault(name, []).append(node)
        return found

    @cached_property
    def _definitions(self) -> dict[str, list[ast.stmt]]:
        return {node.name: [node] for node in self.script.imported if isinstance(node, DEFINITIONS)}

    @cached_property
    def _read_by_model(self) -> set[str]:
        """The variables that the model reads, and those from which the import makes them."""
        first = self.name.partition(".")[0]
        found = self._reached({first}, self._at_top)
        functions = (node for name in found for node in self._definitions.get(name, ()))
        if BY_NAME & _words_in(part for node in functions for part in ast.walk(node)):
            return found | self._at_top.keys()
        while True:  # `alias = PRICES` at the top lets the guard change `PRICES` by another name
            statements = (node for name in found for node in self._at_top.get(name, ()))
            shared = {name for node in statements for name in names_bound_by(node)}
            more = {n for n in shared - found if self._can_change(self.cells.variables.get(n))}
            if not more:
                return found
            found |= self._reached(more, self._at_top)

    @cached_property
    def _only_in_script(self) -> list[ast.stmt]:
        """The guarded statements, and the definitions that they use other than through the model."""
        others = {name: nodes for name, nodes in self._definitions.items() if name != self.name}
        names = self._reached({n for node in self.script.guarded for n in _reads(node)}, others)
        return [*self.script.guarded, *(node for name in names for node in others.get(name, ()))]

    @cached_property
    def _run_by_import(self) -> list[ast.AST]:
        """The nodes that an import executes to make what the model reads."""
        statements = {node for name in self._read_by_model for node in self._at_top.get(name, ())}
        nodes = [part for node in statements for part in _outside_functions(node)]
        called = {_root_of(node.func) or "" for node in nodes if isinstance(node, ast.Call)}
        names = self._reached(called, self._definitions) & self._definitions.keys()
        return nodes + [part for name in names for part in ast.walk(self._definitions[name][0])]

    @property
    def _modules(self) -> set[str]:
        return {_module_of(self.cells.variables.get(name)) for name in self._read_by_model}

    @staticmethod
    def _reached(names: set[str], statements: dict[str, list[ast.stmt]]) -> set[str]:
        """Return some names with all that their statements read, directly or not."""
        found, pending = set(names), list(names)
        while pending:
            for node in statements.get(pending.pop(), ()):
                pending += _reads(node) - found
                found |= _reads(node)
        return found


def _reads(node: ast.stmt) -> set[str]:
    """Return the global names that a statement reads, or that its functions declare."""
    if isinstance(node, ast.ImportFrom):  # `from __future__` compiles only at the top
        return set()
    code = compile(ast.Module([node], []), "", "exec", dont_inherit=True)
    declared = (
        n for each in statements_in(node) if isinstance(each, ast.Global) for n in each.names
    )
    return {*(name for name, _ in globals_in(code)), *declared}


def _root_of(node: ast.AST) -> str | None:
    """Return the variable at the beginning of `a.b[0].c`."""
    while isinstance(node, ast.Attribute | ast.Subscript):
        node = node.value
    return node.id if isinstance(node, ast.Name) else None


def _outside_functions(node: ast.AST) -> Iterator[ast.AST]:
    yield node
    for child in ast.iter_child_nodes(node):
        if not (isinstance(node, FUNCTIONS) and child in node.body):
            yield from _outside_functions(child)


def _words_in(nodes: Iterable[ast.AST]) -> set[str]:
    return {getattr(node, "id", "") or str(getattr(node, "attr", "")) for node in nodes}


def _module_of(value: Any) -> str:
    if isinstance(value, ModuleType):
        return value.__name__
    return str(getattr(value, "__module__", None) or type(value).__module__)


def _is_of_own_module(value: object) -> bool:
    name = _module_of(value)
    return name != "__main__" and name in sys.modules and is_own(sys.modules[name])
