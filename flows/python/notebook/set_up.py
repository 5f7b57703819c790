"""Carry what a script has set in other modules.

A model's variables are carried by their values. But the model also depends on lines such as these,
which leave nothing in the script's own variables:

    decimal.getcontext().prec = 50      # an assignment: the runs get its present value
    np.seterr(all="raise")              # a library's setting: the runs repeat the call
    import my_environments              # never named again, so it registers something

They open the model's file, in the script's order, because an import may read what was set before it.
None of them is executed in this process again. Cells get none of this: they run in any order, and
modules are reloaded between them. What is not carried is named by `lost_changes`.
"""

from __future__ import annotations

import ast
import re
import sys
from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field
from functools import cached_property, reduce
from pathlib import PurePath
from types import ModuleType

from quorumlab.flows.python.imported.sources import DEFINITIONS, is_own
from quorumlab.flows.python.notebook.cells import Cells
from quorumlab.flows.python.notebook.definitions import Definitions, refusing
from quorumlab.flows.python.notebook.script import Script
from quorumlab.sim_core.text.messages import shortened

SETTING = re.compile(r"\.(set|use$|enable|disable|register)|config|filter", re.IGNORECASE)
"""The full names of the functions with which libraries are set up."""
NOT_FOR_RUNS = re.compile(
    r"seed|_?state$|^(quorumlab|multiprocessing|atexit|signal)\.|^sys\.(?!setrecursionlimit|set_int)"
    r"|^os\.(?!environ)|^os\.environ.*(key|token|secret|pass|'(QUORUMLAB|MLFLOW|PREFECT|RAY)_)",
    re.IGNORECASE,
)
"""Each run has its own seeds, process and services, and no file may hold a password."""
FELT_EVERYWHERE = frozenset({"sys", "os", "warnings", "logging", "decimal", "numpy"})
"""Their settings can matter to a model that does not import them."""
CHANGING_METHODS = ("update", "append", "extend", "insert", "add", "remove", "pop", "clear")
ONLY_MESSAGES = ("logging.", "warnings.")
IMMUTABLE = (type(None), int, float, complex, str, bytes, range, PurePath)


@dataclass
class SetUp:
    """The lines of a script that concern the modules which its model uses."""

    cells: Cells
    script: Script
    modules: Collection[str]
    """The names of the modules that the model imports, also through the user's other modules."""
    carried: list[ast.AST] = field(default_factory=list)
    left_out: list[ast.AST] = field(default_factory=list)
    """Settings of libraries that cannot be repeated, as they may not have run or have unknown values."""
    changed_names: set[str] = field(default_factory=set)
    """The variables and attributes that are assigned. They differ from their files on purpose."""

    def __post_init__(self) -> None:
        for node in self.cells.executed:
            if self._targets_of(node) or self._is_only_for_effect(node):
                self.carried.append(node)
            elif name := self._setting_called_by(node):
                if self._can_repeat(node, name):
                    self.carried.append(node)
                elif not name.startswith(ONLY_MESSAGES):
                    self.left_out.append(node)

    def write(self, writer: Definitions) -> None:
        """Add the carried lines to a draft that is still empty.

        Raises:
            ConfigurationError: a value cannot be carried.
        """
        earlier_imports: list[ast.AST] = []
        for node in self.cells.executed:
            if node in self.carried:
                writer.draft.add_to_head([*map(ast.unparse, earlier_imports)])
                earlier_imports.clear()
                with refusing(f"`{shortened(ast.unparse(node))}`"):
                    writer.draft.add_to_head(self._texts_of(node, writer))
            else:
                own = (name for name in self._imported_by(node) if self._is_own(name))
                earlier_imports += [ast.Import([ast.alias(name, "_")]) for name in own]

    def _texts_of(self, node: ast.AST, writer: Definitions) -> list[str]:
        """Return the statements that stand for a line, and give the draft the names that they read."""
        targets = self._targets_of(node)
        parts: list[ast.AST] = [*targets] if targets else [node]
        for name in (name for part in parts for name in _names_in(part)):
            writer.bind(name)
        if not targets:
            return [ast.unparse(node)]
        container = self._container_in(node)
        texts = []
        filled = container and ast.unparse(container)
        for target in map(ast.unparse, targets):
            try:
                value = eval(target, self.cells.variables)  # noqa: S307 - a look-up, from the caller's own script
            except (AttributeError, LookupError):  # the line has not been executed
                continue
            self.changed_names.update(re.findall(r"\w+", target))
            if target == filled:  # in place, because other modules may have imported it
                content = writer.expression(writer.stand_in_for(value))
                method = "extend" if isinstance(value, list) else "update"
                texts += [f"{target}.clear()", f"{target}.{method}({content})"]
            else:
                texts.append(f"{target} = {writer.expression(writer.as_it_is(value))}")
        return texts

    def _targets_of(self, node: ast.AST) -> list[ast.expr]:
        """Return what an assignment sets in the model's modules, such as `rates.TABLE["a"]`."""
        targets = node.targets if isinstance(node, ast.Assign) else []
        if isinstance(node, ast.AugAssign | ast.AnnAssign):
            targets = [node.target]
        parts: list[ast.expr] = [
            each for each in targets if isinstance(each, ast.Attribute | ast.Subscript)
        ]
        container = self._container_in(node)
        if container:
            parts = [container]
        return [each for each in parts if self._full_name(each) and self._has_one_meaning(each)]

    def _container_in(self, node: ast.AST) -> ast.expr | None:
        """Return the dictionary, list or set of a user's module in `TABLE[key] = 1` or `TABLE.update()`."""
        match node:
            case ast.Assign([ast.Subscript(owner, key)]) | ast.AugAssign(ast.Subscript(owner, key)):
                if isinstance(key, ast.Constant):
                    return None
            case ast.Expr(ast.Call(ast.Attribute(owner, method))) if method in CHANGING_METHODS:
                pass
            case _:
                return None
        if not self._is_own(self._full_name(owner) or ""):
            return None
        first, *rest = ast.unparse(owner).split(".")
        value = reduce(
            lambda at, name: getattr(at, name, None), rest, self.cells.variables.get(first)
        )
        return owner if type(value) in (dict, list, set) else None

    def _has_one_meaning(self, target: ast.expr) -> bool:
        """Return whether the present value of a target is what all modules have seen of it.

        It is not if one was imported between two assignments, or was reloaded.
        """
        text = ast.unparse(target)
        kinds = ""
        for node in self.cells.executed:
            if isinstance(node, ast.Expr) and "reload(" in ast.unparse(node):
                return False
            if any(map(self._is_own, self._imported_by(node))):
                kinds += "i"
            elif hasattr(node, "value") and re.match(rf"{re.escape(text)}\W", ast.unparse(node)):
                kinds += "a"
        return re.search("ai+a", kinds) is None  # assignment, imports, assignment

    def _setting_called_by(self, node: ast.AST) -> str | None:
        """Return the full name of the function, if a statement sets up a library."""
        if not isinstance(node, ast.Expr) or not isinstance(node.value, ast.Call):
            return None
        call = node.value
        name = self._full_name(call.func)
        if name is None or not SETTING.search(name) or self._is_own(name):
            return None
        if name.startswith("os.") and NOT_FOR_RUNS.search(ast.unparse(node)):
            return None
        given = (each.id for each in call.args if isinstance(each, ast.Name))
        is_about_data = not all(map(self._is_fixed, given))  # `nx.set_node_attributes(graph, ...)`
        return None if is_about_data else name

    def _can_repeat(self, node: ast.AST, name: str) -> bool:
        if name.startswith("logging.") and node not in self.script.imported:
            return False  # the runs would write to the script's own log
        names = _names_in(node)
        is_known = all(self._is_fixed(name) and self._n_bindings[name] <= 1 for name in names)
        return is_known and node in self.script.passed

    def _is_fixed(self, name: str) -> bool:
        """Return whether a name is a builtin, or stands for something that a call cannot change."""
        if name not in self.cells.variables:
            return not self._n_bindings[name]
        value = self.cells.variables[name]
        return callable(value) or isinstance(value, (ModuleType, *IMMUTABLE))

    def _is_only_for_effect(self, node: ast.AST) -> bool:
        """Return whether a statement imports a module, not of Python's own, that is never named."""
        if not isinstance(node, ast.Import) or node not in self.script.imported:
            return False
        first, *others = node.names
        package = first.name.partition(".")[0]
        if others or first.asname or package in sys.stdlib_module_names or package == "quorumlab":
            return False
        return package not in _names_in(self.script.tree)

    def _full_name(self, node: ast.expr) -> str | None:
        """Return a look-up with its module's name, as `numpy.seterr`, if that concerns the model."""
        root = node
        while not isinstance(root, ast.Name):
            match root:
                case ast.Attribute(inner) | ast.Subscript(inner, ast.Constant()):
                    root = inner
                case ast.Call(inner, [], []) if ast.unparse(inner).endswith("getcontext"):
                    root = inner
                case _:
                    return None
        if root.id not in self._origins or root.id not in self.cells.variables:
            return None
        name = self._origins[root.id] + ast.unparse(node).removeprefix(root.id)
        packages = FELT_EVERYWHERE | {each.partition(".")[0] for each in self.modules}
        is_used = name.partition(".")[0] in packages
        return name if is_used and not NOT_FOR_RUNS.search(name) else None

    def _is_own(self, name: str) -> bool:
        """Return whether a dotted name begins with a module of the user's that the model uses."""
        own = (each for each in self.modules if each in sys.modules and is_own(sys.modules[each]))
        return any(f"{name}.".startswith(f"{each}.") for each in own)

    def _imported_by(self, node: ast.AST) -> list[str]:
        """Return the loaded modules that a statement imports."""
        names = []
        if isinstance(node, ast.Import):
            names = [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            origin = self.cells.origin_of(node)
            names = [origin, *(f"{origin}.{alias.name}" for alias in node.names)]
        return [name for name in names if name in sys.modules]

    @cached_property
    def _origins(self) -> dict[str, str]:
        """The full name of each imported variable: `numpy` for `np`."""
        found = {}
        for node in self.cells.executed:
            if isinstance(node, ast.Import):
                for alias in node.names:
                    package = alias.name.partition(".")[0]
                    found[alias.asname or package] = alias.name if alias.asname else package
            elif isinstance(node, ast.ImportFrom):
                origin = self.cells.origin_of(node)
                names = node.names
                if names[0].name == "*":
                    members = vars(sys.modules[origin]) if origin in sys.modules else {}
                    known = self.cells.variables
                    names = [ast.alias(n) for n, v in members.items() if known.get(n) is v]
                found |= {alias.asname or alias.name: f"{origin}.{alias.name}" for alias in names}
        return found

    @cached_property
    def _n_bindings(self) -> Counter[str]:
        """How often the script gives a name a value, in any scope. Imports do not count."""
        nodes = list(ast.walk(self.script.tree))
        stored = (n for n in nodes if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store))
        counts = Counter(node.id for node in stored)
        counts.update(node.arg for node in nodes if isinstance(node, ast.arg))
        counts.update(node.name for node in nodes if isinstance(node, DEFINITIONS))
        return counts


def _names_in(node: ast.AST) -> list[str]:
    return [each.id for each in ast.walk(node) if isinstance(each, ast.Name)]
