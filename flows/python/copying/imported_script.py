"""Determine whether the runs can import a script, instead of getting copies of its values.

An import executes the top level again, so each run starts in the same state as the script. Two
variables that refer to one object in the script do so in the runs too. If the script calls the
model under the *guard*, `if __name__ == "__main__":`, the state from that call does not reach the
runs. But an import also skips all other code under the guard. This module reads the script's source
to decide whether that matters. In this example, the model reads `PRICES` and `LIMIT`:

    PRICES, LIMIT = np.load("prices.npy"), 5
    if __name__ == "__main__":
        print(LIMIT, max(PRICES))  # harmless, like a call of the model
        tidy(PRICES)               # a possible change: copy, or else refuse
        LIMIT = 10                 # a certain change: the script is never imported

It must also be safe to execute the top level again. It is not safe if the top level gives different
values each time (`repeatable.py`), writes files or asks for input. The model of such a script is
copied if possible. But if the copy would include state from an earlier call of the model, `ways.py`
prefers an import where it can.

The runs import a file with the statements above the guard (`top_level`). If they imported the
script itself, any edit under the guard, such as more replicates or another plot, would make a new
version of the model, and no run would be reused.
"""

from __future__ import annotations

import ast
import re
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import EnumType
from functools import cached_property, partial
from types import FunctionType, ModuleType

import numpy as np
import psutil

from quorumlab.flows.python.copying.cells import Cells
from quorumlab.flows.python.copying.definitions import globals_in
from quorumlab.flows.python.copying.lookups import (
    is_of_own_module,
    module_of,
    root_of,
    value_at,
    word_of,
    words_in,
)
from quorumlab.flows.python.copying.lost_changes import changes_state
from quorumlab.flows.python.copying.module_parts import ModuleParts, all_parts, parts_in
from quorumlab.flows.python.copying.repeatable import (
    OF_A_PROCESS,
    has_chance,
    holds_generator,
    outside_functions,
    reads_surroundings,
    varies_in,
)
from quorumlab.flows.python.copying.script import Script, statements_in
from quorumlab.flows.python.copying.set_up import IMMUTABLE, ONLY_MESSAGES, SetUp
from quorumlab.flows.python.copying.tracing import is_changed_by
from quorumlab.flows.python.imported.sources import (
    DEFINITIONS,
    FUNCTIONS,
    is_guard,
    is_own,
    names_bound_by,
    sources_of,
)
from quorumlab.sim_core.model_process.calling.facts import SETUP_METHODS
from quorumlab.sim_core.model_process.calling.unstepped import RUN_METHODS

ARGUMENTS = frozenset({"argv", "parse_args", "parse_known_args", "docopt"})
"""Names which show that a script reads its command line. A run does not have that command line."""
ONLY_ONCE = frozenset({"input", "stdin", "getpass", "quorumlab"})
"""Names of things that a run cannot repeat. A run has no terminal, and must not start an
experiment."""
WRITING = frozenset(
    {"write", "write_text", "write_bytes", "writerow", "dump", "save", "savez", "savetxt"}
    | {"savefig", "to_csv", "to_excel", "to_json", "to_parquet", "to_pickle", "to_sql", "show"}
    | {"FileHandler", "rmtree", "unlink", "system", "subprocess"}
)
"""Names which show that a script has side effects outside its process."""
READING = frozenset(
    {"print", "pprint", "len", "str", "repr", "format", "dumps", "info", "debug", "isinstance"}
    | {"batch_run", "timeit"}
    | {"sum", "any", "all", "mean", "fmean", "median", "std", "stdev", "var", "count", "describe"}
    | {"quantile", "quantiles", "percentile", "plot", "hist", "histplot", "scatter", "imshow"}
)
"""Library functions and methods that neither modify an object nor return a part of it."""
SELECTING = frozenset(
    {"min", "max", "sorted", "list", "tuple", "set", "dict", "copy", "array", "Series", "DataFrame"}
    | {"get", "keys", "values", "items", "most_common", "enumerate", "zip"}
)
"""Functions and methods that do not modify a container, but return its items. The caller could then
modify those items, so such a call is harmless only if the items are immutable."""
BY_NAME = frozenset({"globals", "eval", "exec", "modules", "import_module", "__import__"})
"""Names through which code can access variables and modules that its source does not mention."""
OF_RUNS = frozenset({"__init__", "step", "metrics", *RUN_METHODS, *SETUP_METHODS})
"""The methods that every run calls. If the guarded code calls them, the call is treated as a trial
run of the model, and not as a change to the model."""
IMPORTS = (ast.Import, ast.ImportFrom)
FILE_NAME = frozenset({"stem", "with_suffix", "splitext", "basename"})
CLOCK_SECONDS = 5.0
"""The tolerance for comparing a script's modification time with the start of the process. The start
is known only roughly, and a file server's clock may be ahead."""


@dataclass(frozen=True)
class ImportedScript:
    """A script that runs can import, and the name of the model in that script."""

    cells: Cells
    script: Script
    name: str

    @classmethod
    def of(cls, cells: Cells, model: object) -> ImportedScript | None:
        """Return the script, or None if importing it is unsafe or would not define the model."""
        script = cells.script
        if script is None or not script.path.is_file():
            return None
        if script.path.stat().st_mtime > psutil.Process().create_time() + CLOCK_SECONDS:
            return None  # the script was edited after it started
        first, *rest = getattr(model, "__qualname__", "").split(".")
        resolved = cells.variables.get(first)
        for part in rest:
            resolved = getattr(resolved, part, None)
        aliases = [name for name, value in cells.variables.items() if value is model]
        above = (node for node in script.imported if node.lineno < script.calls[0][0])
        defined = {name for node in above for name in names_bound_by(node)}
        for name in [".".join([first, *rest]), *aliases] if resolved is model else aliases:
            if name.partition(".")[0] in defined:
                return cls(cells, script, name)
        return None

    @property
    def program(self) -> str:
        """The model as a value of `--model`."""
        return f"{self.script.path}:{self.name}"

    @cached_property
    def top_level(self) -> list[ast.stmt]:
        """The statements above the `__main__` guard.

        Functions and constants that only the guarded code uses are left out.
        """
        statements = self._statements_above
        needed = [node for node in statements if not _is_without_effect(node)]
        binding: dict[str, list[ast.stmt]] = {}
        for node in statements:
            for name in names_bound_by(node):
                binding.setdefault(name, []).append(node)
        start = {
            self.name.partition(".")[0],
            *(name for node in needed for name in _globals_read_by(node)),
        }
        names = self._dependencies_of(start, binding)
        kept = [n for n in statements if n in needed or not names.isdisjoint(names_bound_by(n))]
        return statements if BY_NAME & words_in(_walk(kept)) else kept

    @cached_property
    def executed_by_import(self) -> set[ast.AST]:
        """The statements outside the guard, and the statements of the functions that they call."""
        calls = (node for node in self.script.imported if not isinstance(node, DEFINITIONS))
        names = self._dependencies_of(
            {name for node in calls for name in _globals_read_by(node)}, self._definitions
        )
        called = (node for name in names for node in self._definitions.get(name, ()))
        top = statements_in(ast.Module(self.script.imported, []), FUNCTIONS)
        return {*top, *(part for node in called for part in statements_in(node))}

    @cached_property
    def changes(self) -> list[str]:
        """Descriptions of the model's inputs that would certainly differ after an import."""
        assigned = {name for node in self._guarded for name in names_bound_by(node)}
        for node in self._only_in_script:
            for part in ast.walk(node):
                if isinstance(part, ast.Global):
                    assigned.update(part.names)
                elif isinstance(getattr(part, "ctx", None), ast.Store | ast.Del):
                    assigned.update(_globals_read_by(node) & {root_of(part)})
        imports = (n for n in self._guarded if isinstance(n, IMPORTS))
        imported_again = {
            name for node in imports for name in names_bound_by(node)
        } & self._top_level_statements.keys()
        descriptions = sorted((assigned - imported_again) & self._read_by_model)
        script_nodes = list(_walk(self._only_in_script))
        if "*" in assigned or words_in(script_nodes) & {"globals", "exec", "modules"}:
            descriptions.append("any variable")
        if ARGUMENTS & words_in(self._run_by_import) and len(sys.argv) > 1:
            descriptions.append("its command line")
        set_up = SetUp(self.cells, self._modules)
        settings = (n for n in (*set_up.carried, *set_up.left_out) if n in script_nodes)
        return descriptions + [
            f"`{text}`" for text in map(ast.unparse, settings) if not text.startswith(ONLY_MESSAGES)
        ]

    @cached_property
    def doubts(self) -> list[str]:
        """The variables that affect the model, and that the guarded code may have modified."""
        used = set()
        for node in self._only_in_script:
            harmless = set(self._harmless_uses(node))
            names = (n for n in ast.walk(node) if isinstance(n, ast.Name) and n not in harmless)
            used |= {name.id for name in names} & _globals_read_by(node)
        values = {name: self.cells.variables.get(name) for name in used}
        possibly_modified = {
            name
            for name, value in values.items()
            if (name in self._read_by_model and self._can_change(value))
            or (self._own_modules and is_of_own_module(value))
            or (self._can_change(value) and self._parts.place_of(value))
        }
        read = {name for node in self._only_in_script for name in _globals_read_by(node)}
        return sorted(possibly_modified | {name for name in read if None in self._code_in(name)})

    @property
    def is_repeatable(self) -> bool:
        """Whether executing the top level in a run gives the same values as in this process."""
        return self.can_be_executed_again and (self.needs_import or not self.reads_surroundings)

    @property
    def can_be_executed_again(self) -> bool:
        """Whether the top level gives the same values again if external inputs stay the same."""
        executed = self._executed(self.top_level)
        roots = (self.cells.variables.get(root_of(node.func) or "") for node in _calls(executed))
        identifiers = words_in(executed) | {module_of(root).partition(".")[0] for root in roots}
        if identifiers & ONLY_ONCE or (identifiers & ARGUMENTS and len(sys.argv) > 1):
            return False
        if any(isinstance(node, ast.Constant) and node.value == "__main__" for node in executed):
            return False
        guarded = {name for node in self._guarded for name in names_bound_by(node)}
        read = {name for node in self.top_level for name in _globals_read_by(node)}
        if (read & guarded) - self._top_level_statements.keys():  # an earlier guard has set it
            return False
        if has_chance(self._run_by_import, self.cells.variables) or self._shares_generator:
            return False
        used_by_import = words_in(self._run_by_import)
        # If `needs_import` is true, a copy would certainly be incomplete. An import is then
        # accepted even if values from the user's modules may vary.
        return self.needs_import or not varies_in(self._sources, used_by_import)

    @property
    def reads_surroundings(self) -> bool:
        """Whether the top level takes model inputs from the environment, the date or a server."""
        return reads_surroundings(self._run_by_import)

    @property
    def writes_files(self) -> bool:
        """Whether the top level has effects outside its process, which each import would repeat."""
        executed = self._executed(self.top_level)
        opened = (call for call in _calls(executed) if word_of(call.func) == "open")
        argument_nodes = (part for call in opened for part in _walk([*call.args, *call.keywords]))
        modes = {
            str(part.value).strip("bt+")
            for part in argument_nodes
            if isinstance(part, ast.Constant)
        }
        is_logging = any(isinstance(n, ast.keyword) and n.arg == "filemode" for n in executed)
        return bool(is_logging or modes & {"w", "a", "x"} or words_in(executed) & WRITING)

    @property
    def needs_own_name(self) -> bool:
        """Whether the top level uses the script's file name, as in `Path(__file__).stem`."""
        nodes = list(_walk(self.top_level))
        owners = (node for node in nodes if isinstance(node, ast.Attribute) and node.attr == "name")
        identifiers = words_in(nodes)
        return "__file__" in (identifiers if identifiers & FILE_NAME else words_in(_walk(owners)))

    @property
    def ends_with_guard(self) -> bool:
        """Whether importing the script executes only code that this process has executed too."""
        has_else = any(is_guard(node) and node.orelse for node in self.script.tree.body)
        return not has_else and self._statements_above == self.script.imported

    @property
    def needs_import(self) -> bool:
        """Whether the model depends on the top level in a way that copied values cannot capture."""
        called = [call.func for call in _calls(self._run_by_import)]
        if self.needs_own_name or words_in(called) & OF_A_PROCESS:
            return True
        if words_in(self._code_of(self._read_by_model)) & BY_NAME:
            return True
        effects = (node.value for node in self.executed_by_import if isinstance(node, ast.Expr))
        roots = (self.cells.variables.get(root_of(call.func) or "") for call in _calls(effects))
        return bool(self._own_modules) and any(map(is_of_own_module, roots))

    @property
    def _shares_generator(self) -> bool:
        """Whether all runs would draw the same numbers from a top-level generator."""
        names = (
            self._dependencies_of({self.name.partition(".")[0]}, self._definitions) - self._reseeded
        )
        return any(holds_generator(self.cells.variables.get(name)) for name in names)

    @cached_property
    def _reseeded(self) -> set[str]:
        """The generators that only the model uses, and that the model seeds itself."""
        code = self._code_of(
            self._dependencies_of({self.name.partition(".")[0]}, self._definitions)
        )
        names = {root_of(call.func) or "" for call in _calls(code) if word_of(call.func) == "seed"}
        at_top = (node for statement in self.top_level for node in outside_functions(statement))
        used = {n.id for n in at_top if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Load)}
        return names - used

    def _harmless_uses(self, node: ast.AST) -> Iterator[ast.AST]:
        """Yield the variables that a statement uses harmlessly.

        A use is harmless if it only reads the variable, calls it, or passes it as the model.
        """
        for part in ast.walk(node):
            used: list[ast.expr] = []
            match part:
                case ast.Call(function):
                    callee = value_at(function, self.cells.variables)
                    if not (is_of_own_module(callee) and changes_state(callee, set())):
                        yield function
                    used = self._only_read_by(part)
                case ast.FormattedValue(value) | ast.Attribute(value, "shape" | "size"):
                    used = [value]
                case ast.Compare(left, _, others):
                    used = [left, *others]
                case ast.For(_, items) | ast.comprehension(_, items) if self._is_flat(items):
                    used = [items]
                case ast.Attribute(ctx=ast.Load()) | ast.Subscript(ctx=ast.Load()):
                    if isinstance(value_at(part, self.cells.variables), IMMUTABLE):
                        used = [part]
                case ast.keyword("model", value):
                    yield value
            yield from map(_root_node_of, used)

    def _only_read_by(self, call: ast.Call) -> list[ast.expr]:
        """Return the arguments and the receiver that a call certainly does not modify."""
        callee = value_at(call.func, self.cells.variables)
        if self.cells.has_defined(callee) or is_of_own_module(callee):
            model = self.cells.variables.get(self.name)  # as in `sweep(Town)`
            models = [argument for argument in call.args if word_of(argument) == self.name]
            return [] if models and is_changed_by(call, model, self.cells) else models
        operands = [
            *call.args,
            *([call.func.value] if isinstance(call.func, ast.Attribute) else []),
        ]
        if word_of(call.func) in SELECTING:
            return list(filter(self._is_flat, operands))
        return operands if word_of(call.func) in READING else []

    def _is_flat(self, node: ast.expr) -> bool:
        """Return whether an expression is a container of immutable items."""
        value = value_at(node, self.cells.variables)
        if isinstance(value, np.ndarray):
            return value.ndim == 1 and not value.dtype.hasobject
        is_container = isinstance(value, list | tuple | set | dict)
        return is_container and not any(self._can_change(part) for _, part in parts_in(value))

    def _can_change(self, value: object) -> bool:
        if isinstance(value, tuple | frozenset):
            return any(map(self._can_change, value))
        if isinstance(value, (FunctionType, ModuleType, EnumType, *IMMUTABLE)):
            return False
        return self.cells.has_defined(value) or not callable(value)

    @cached_property
    def _top_level_statements(self) -> dict[str, list[ast.stmt]]:
        """For each variable, the top-level statements that set it, or may modify or alias it."""
        by_variable: dict[str, list[ast.stmt]] = {}
        for node in self._statements_above:
            names = set(names_bound_by(node))
            if not isinstance(node, DEFINITIONS):
                names |= {
                    n
                    for n in _globals_read_by(node)
                    if self._can_change(self.cells.variables.get(n))
                }
            for name in names:
                by_variable.setdefault(name, []).append(node)
            if isinstance(node, ast.Expr):  # such as `load_data()`, which sets other variables
                for name in self._dependencies_of(_globals_read_by(node), self._definitions):
                    if self._can_change(self.cells.variables.get(name)):
                        by_variable.setdefault(name, []).append(node)
        return by_variable

    @cached_property
    def _definitions(self) -> dict[str, list[ast.stmt]]:
        return {node.name: [node] for node in self.script.imported if isinstance(node, DEFINITIONS)}

    @cached_property
    def _read_by_model(self) -> set[str]:
        """The variables that the model reads, and the variables from which these are computed."""
        first = self.name.partition(".")[0]
        names = self._dependencies_of({first}, self._top_level_statements)
        if BY_NAME & words_in(self._code_of(names)):
            return names | self._top_level_statements.keys()
        # After `alias = PRICES` at the top level, the guard can modify `PRICES` through the alias.
        while True:
            statements = (
                node for name in names for node in self._top_level_statements.get(name, ())
            )
            shared = {name for node in statements for name in names_bound_by(node)}
            aliases = {n for n in shared - names if self._can_change(self.cells.variables.get(n))}
            if not aliases:
                return names
            names |= self._dependencies_of(aliases, self._top_level_statements)

    @cached_property
    def _only_in_script(self) -> list[ast.stmt]:
        """The guarded statements, and the functions and classes that these statements use.

        A definition is not included if these statements use it only by calling the model.
        """
        others = {name: nodes for name, nodes in self._definitions.items() if name != self.name}
        statements = list(self._guarded)
        for node in statements:  # the list grows during the loop
            names = _globals_read_by(node)
            names |= {
                callee for name in names for callee in self._code_in(name) if callee is not None
            }
            used = [definition for name in sorted(names) for definition in others.get(name, ())]
            used += (
                definition
                for definition in self._extra_methods
                if definition.name in words_in(ast.walk(node))
            )
            statements += (
                definition for definition in dict.fromkeys(used) if definition not in statements
            )
        return statements

    @cached_property
    def _extra_methods(self) -> list[ast.FunctionDef | ast.AsyncFunctionDef]:
        """The methods of the model's class that a run does not call, such as `calibrate`."""
        classes = [n for n in self._definitions.get(self.name, ()) if isinstance(n, ast.ClassDef)]
        methods = [
            node
            for class_node in classes
            for node in class_node.body
            if isinstance(node, FUNCTIONS)
        ]
        # The call of quorumlab may name the method that runs the model.
        strings = (n.value for n in _walk(self._guarded) if isinstance(n, ast.Constant))
        identifiers = {
            *OF_RUNS,
            *(word for string in strings for word in re.findall(r"\w+", str(string))),
        }
        while called := [node for node in methods if node.name in identifiers]:
            methods = [node for node in methods if node not in called]
            identifiers |= words_in(_walk(called))
        return methods

    def _code_in(self, name: str) -> set[str | None]:
        """Return the definitions that can be called through a variable assigned at the top level.

        For `SCENARIOS = {"high": high}`, the result is `{"high"}`. None in the result stands for
        code that is not a definition of the script, and so may change anything: a lambda, a bound
        method, or a function from one of the user's modules.
        """
        assignments = (
            n for n in self._statements_above if not isinstance(n, (*DEFINITIONS, *IMPORTS))
        )
        if name == self.name or not any(name in names_bound_by(node) for node in assignments):
            return set()
        variables = self.cells.variables
        defined = {id(variables.get(definition)): definition for definition in self._definitions}
        callees = set[str | None]()
        for part in all_parts(variables.get(name), is_leaf=callable):
            code = type(part) if self.cells.has_defined(type(part)) else part
            if id(code) in defined:
                callees.add(defined[id(code)])
            elif callable(code) and not self._is_of_library(code):
                callees.add(None)
        return callees

    def _is_of_library(self, code: object) -> bool:
        """Return whether a callable is a library's class or function, not bound to an object."""
        if self.cells.functions_in(code) or is_of_own_module(code) or isinstance(code, partial):
            return False
        return isinstance(getattr(code, "__self__", None), ModuleType | None)

    @property
    def _line(self) -> int:
        """The number of the top-level line that the script is currently executing."""
        return self.script.calls[0][0]

    @cached_property
    def _statements_above(self) -> list[ast.stmt]:
        """The statements outside the guard that this process has executed."""
        return [node for node in self.script.imported if node.lineno < self._line]

    @cached_property
    def _guarded(self) -> list[ast.stmt]:
        """The guarded statements that have begun to execute.

        Later statements have had no effect yet.
        """
        return [node for node in self.script.guarded if node.lineno <= self._line]

    @cached_property
    def _run_by_import(self) -> list[ast.AST]:
        """The nodes that an import executes to compute the variables that the model reads."""
        names = self._read_by_model - self._reseeded
        statements = {node for name in names for node in self._top_level_statements.get(name, ())}
        seeding = (node for node in self.top_level if "seed" in words_in(outside_functions(node)))
        return self._executed(statements.union(n for n in seeding if isinstance(n, ast.Expr)))

    def _executed(self, statements: Iterable[ast.stmt]) -> list[ast.AST]:
        """Return the nodes of the statements, and of the definitions that they call."""
        nodes = [part for node in statements for part in outside_functions(node)]
        called = {root_of(call.func) or "" for call in _calls(nodes)}
        return nodes + list(self._code_of(self._dependencies_of(called, self._definitions)))

    def _code_of(self, names: Iterable[str]) -> Iterator[ast.AST]:
        return _walk(node for name in names for node in self._definitions.get(name, ()))

    @property
    def _modules(self) -> set[str]:
        return {module_of(self.cells.variables.get(name)) for name in self._read_by_model}

    @cached_property
    def _own_modules(self) -> list[ModuleType]:
        """The user's modules that the model uses, directly or not."""
        statements = [
            node
            for name in self._read_by_model
            for node in self._top_level_statements.get(name, ())
        ]
        modules = self._imported_in(_walk(statements))
        return [source.module for module in modules for source in sources_of(module)]

    @property
    def _sources(self) -> list[ModuleType]:
        """The user's modules from which the top level takes values for the model."""
        named = words_in(self._run_by_import)
        values = {name: self.cells.variables.get(name) for name in self._read_by_model}
        data = {n for n, v in values.items() if not callable(v) and not isinstance(v, ModuleType)}
        statements = [
            node for name in named | data for node in self._top_level_statements.get(name, ())
        ]
        return self._imported_in(n for node in statements for n in outside_functions(node))

    def _imported_in(self, nodes: Iterable[ast.AST]) -> list[ModuleType]:
        """Return the user's modules that the nodes import."""
        names = {name for node in nodes for name in self.cells.imported_by(node)}
        return list(filter(is_own, (sys.modules[name] for name in names)))

    @cached_property
    def _parts(self) -> ModuleParts:
        return ModuleParts(self.cells, [module.__name__ for module in self._own_modules])

    @staticmethod
    def _dependencies_of(names: set[str], statements: dict[str, list[ast.stmt]]) -> set[str]:
        """Return the names, plus all names that their statements read, directly or indirectly."""
        reached = set(names)
        pending = list(names)
        while pending:
            for node in statements.get(pending.pop(), ()):
                pending += _globals_read_by(node) - reached
                reached |= _globals_read_by(node)
        return reached


def _globals_read_by(node: ast.stmt) -> set[str]:
    """Return the global names that a statement reads, or that its functions declare `global`."""
    if isinstance(node, ast.ImportFrom):  # `from __future__` compiles only at the top
        return set()
    code = compile(ast.Module([node], []), "", "exec", dont_inherit=True)
    declared = (
        n
        for statement in statements_in(node)
        if isinstance(statement, ast.Global)
        for n in statement.names
    )
    return {*(name for name, _ in globals_in(code)), *declared}


def _is_without_effect(node: ast.stmt) -> bool:
    """Return whether a statement is a function definition or an assignment that calls nothing."""
    if isinstance(node, FUNCTIONS):
        return not node.decorator_list and not _calls(outside_functions(node))
    is_named = isinstance(node, ast.Assign) and all(isinstance(t, ast.Name) for t in node.targets)
    return is_named and not _calls(ast.walk(node))


def _root_node_of(node: ast.AST) -> ast.AST:
    """Return the node of `a` in `a.b[0].c`."""
    while isinstance(node, ast.Attribute | ast.Subscript):
        node = node.value
    return node


def _calls(nodes: Iterable[ast.AST]) -> list[ast.Call]:
    return [node for node in nodes if isinstance(node, ast.Call)]


def _walk(nodes: Iterable[ast.AST]) -> Iterator[ast.AST]:
    return (part for node in nodes for part in ast.walk(node))
