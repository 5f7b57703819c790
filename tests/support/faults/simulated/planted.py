"""Do the tests notice faults? Plant some in the code that keeps runs, one at a time.

    make planted-faults FAULTS=100

A planted fault drops a statement, reverses a condition, or changes a comparison or a number. A child
process runs schedules and tests with it until one fails.

Changed code can delete any file, so everything runs in a sandbox with a read-only file system.
"""

from __future__ import annotations

import argparse
import ast
import faulthandler
import inspect
import os
import random
import re
import shutil
import signal
import sys
import tempfile
import traceback
from collections import Counter
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass
from functools import partial
from types import CodeType, FunctionType, ModuleType
from typing import Any

import pytest

from quorumlab.flows.recovery import reconcile
from quorumlab.sim_core.ledger import store, writer
from quorumlab.sim_core.ledger.stored_runs import checkpoint_rows, choice, claims, links
from quorumlab.sim_core.ledger.upkeep import retention
from quorumlab.sim_core.runs import checkpoints
from quorumlab.sim_core.system.machine.operating_system import usable_processors
from quorumlab.tasks.execution.simulating import batch_segments, simulate_batch
from quorumlab.tasks.mlflow import runs as mlflow_runs
from quorumlab.tasks.stages import publish
from tests.support.faults.simulated.schedules import simulator

TARGETS: dict[ModuleType, tuple[str, ...]] = {
    store: ("Ledger", "_locked", "_advance", "add_steps"),
    claims: ("Claims", "revoke", "living_owners", "_locked_attempts", "_take_results", "_claim_of"),
    choice: ("with_result", "to_wait_for", "to_simulate"),
    links: ("Moves", "link_runs"),
    checkpoint_rows: ("add_checkpoints", "delete_checkpoints"),
    checkpoints: ("CheckpointFolder",),
    retention: ("find_garbage", "remove_garbage"),
    writer: ("LedgerWriter._write", "LedgerWriter._commit", "LedgerWriter.__exit__"),
    simulate_batch: ("simulate_batch", "_Work", "load_checkpoint"),
    batch_segments: ("BatchSegments",),
    mlflow_runs: ("publish_experiment", "_provide", "_create", "_delete"),
    publish: ("publish",),
    reconcile: ("find_repairs", "count_unpublished", "repair"),
}
"""Functions that claim, commit, resume, publish and reconcile, by the start of their names."""
TESTS = {
    **dict.fromkeys(
        (store, claims, choice, links, checkpoint_rows),
        (
            "sim_core/ledger/test_ledger",
            "tasks/execution/simulating/test_simulate_batch",
            "sim_core/ledger/upkeep/test_retention",
            "sim_core/ledger/test_writer",
        ),
    ),
    checkpoints: ("sim_core/runs/test_checkpoint",),
    retention: ("sim_core/ledger/upkeep/test_retention",),
    writer: ("sim_core/ledger/test_writer",),
    simulate_batch: ("tasks/execution/simulating/test_simulate_batch",),
    batch_segments: ("tasks/execution/simulating/test_simulate_batch",),
    mlflow_runs: ("../integration/tasks/mlflow/test_tracking",),
    publish: ("flows/test_experiment", "../integration/tasks/mlflow/test_tracking"),
    reconcile: ("flows/cli/commands/test_reconcile",),
}
"""Tests of each module, relative to `tests/unit`."""
NO_EFFECT = ("fault_point", "LOG.", "log.", "telemetry.")
"""Calls that are never dropped: they only write logs and figures."""
CPU_SECONDS = 120
"""Limit for one fault: an endless loop counts as noticed."""
WALL_SECONDS = 600
"""A child that hangs for this long ends the whole command."""
SANDBOX = (
    "bwrap --ro-bind / / --dev /dev --proc /proc --unshare-all --cap-drop ALL --die-with-parent "
    "--setenv TMPDIR /dev/shm --setenv HOME /dev/shm --setenv NUMBA_CACHE_DIR /dev/shm/numba "
    "--unsetenv PREFECT_HOME"
)
BY_SCHEDULES, BY_TESTS, BROKEN = 10, 11, 12
"""Exit codes of a child."""
OTHERS: dict[type[Any], type[Any]] = {
    ast.Lt: ast.LtE,
    ast.LtE: ast.Lt,
    ast.Gt: ast.GtE,
    ast.GtE: ast.Gt,
    ast.Eq: ast.NotEq,
    ast.NotEq: ast.Eq,
    ast.In: ast.NotIn,
    ast.NotIn: ast.In,
    ast.Is: ast.IsNot,
    ast.IsNot: ast.Is,
    ast.And: ast.Or,
    ast.Or: ast.And,
    ast.Add: ast.Sub,
    ast.Sub: ast.Add,
}


@dataclass(frozen=True)
class Fault:
    """A change of one place."""

    function: FunctionType
    line: int
    before: str
    after: str
    code: CodeType

    def __str__(self) -> str:
        """Return where it is and what it changes."""
        name = self.function.__module__.removeprefix("quorumlab.").replace(".", "/")
        return f"{name}.py:{self.line}: {self.before}  ->  {self.after}"


def changed(node: ast.AST) -> Iterator[ast.AST]:
    """Yield what a node may become."""
    match node:
        case ast.Expr(value=ast.Call() as call):
            if not any(name in f"{ast.unparse(call.func)}." for name in NO_EFFECT):
                yield ast.Pass()
        case ast.AugAssign() | ast.Raise():
            yield ast.Pass()
        case ast.If() | ast.IfExp():
            other = deepcopy(node)
            other.test = ast.UnaryOp(ast.Not(), other.test)
            yield other
        case ast.Compare(ops=[op]) if type(op) in OTHERS:
            other = deepcopy(node)
            other.ops = [OTHERS[type(op)]()]
            yield other
        case ast.BoolOp(op=op) | ast.BinOp(op=op) if type(op) in OTHERS:
            other = deepcopy(node)
            other.op = OTHERS[type(op)]()
            yield other
        case ast.Constant(value=bool() as value):
            yield ast.Constant(not value)
        case ast.Constant(value=int() as value):
            yield ast.Constant(value + 1)


def faults_in(module: ModuleType, names: tuple[str, ...]) -> Iterator[Fault]:
    """Yield all faults that can be planted in functions of a module."""
    tree = ast.parse(inspect.getsource(module))
    for function in functions_of(module):
        if not function.__qualname__.startswith(names):
            continue
        code = function.__code__
        spot = next(
            node
            for node in ast.walk(tree)
            if isinstance(node, ast.FunctionDef)
            and code.co_firstlineno in (node.lineno, *(d.lineno for d in node.decorator_list))
        )
        for parent in (spot, *(node for each in spot.body for node in ast.walk(each))):
            if isinstance(parent, ast.keyword) and parent.arg == "strict":
                continue  # an assertion about lengths, not behaviour
            for field, value in ast.iter_fields(parent):
                nodes = value if isinstance(value, list) else [value]
                for place, node in enumerate(nodes):
                    if not isinstance(node, ast.AST):
                        continue
                    for other in changed(node):
                        put = partial(put_node, parent, field, place, isinstance(value, list))
                        put(ast.copy_location(other, node))
                        made = compile(
                            ast.fix_missing_locations(tree), module.__file__ or "", "exec"
                        )
                        put(node)
                        found = next(c for c in codes_of(made) if c.co_qualname == code.co_qualname)
                        texts = (shown(node), shown(other))
                        yield Fault(function, node.lineno, *texts, found)


def put_node(parent: ast.AST, field: str, place: int, is_list: bool, node: ast.AST) -> None:
    """Put a node into its parent."""
    if is_list:
        getattr(parent, field)[place] = node
    else:
        setattr(parent, field, node)


def shown(node: ast.AST) -> str:
    """Return a node's first line."""
    return ast.unparse(ast.fix_missing_locations(node)).partition("\n")[0][:100]


def functions_of(module: ModuleType) -> Iterator[FunctionType]:
    """Yield the functions and methods that a module defines."""
    for value in vars(module).values():
        if getattr(value, "__module__", "") != module.__name__:
            continue
        for each in vars(value).values() if isinstance(value, type) else (value,):
            function = inspect.unwrap(each.fget if isinstance(each, property) else each)
            if (
                isinstance(function, FunctionType)
                and function.__code__.co_filename == module.__file__
            ):
                yield function


def codes_of(code: CodeType) -> Iterator[CodeType]:
    """Yield a code object and all that are in it."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from codes_of(constant)


def passes_schedules(seeds: range) -> bool:
    """Return whether no schedule fails."""
    try:
        with simulator() as each:
            for seed in seeds:
                each.try_schedule(seed)
    except Exception:  # noqa: BLE001 - any error counts
        traceback.print_exc()
        return False
    return True


def run_tests(modules: list[ModuleType], *options: str) -> int:
    """Run the tests of some modules; return pytest's exit code."""
    files = dict.fromkeys(f"tests/unit/{name}.py" for module in modules for name in TESTS[module])
    options += (
        "-qx",
        "--assert=plain",
        "-pno:cacheprovider",
        "-pno:xdist",
        "-pno:faulthandler",
        "--tb=line",
    )
    with tempfile.TemporaryDirectory() as folder:
        return pytest.main([*options, f"--basetemp={folder}/tests", *files])


def look_for_faults(modules: list[ModuleType]) -> int:
    """Run schedules and the tests of some modules, the quickest first; return an exit code."""
    if not passes_schedules(range(1, 9)):
        return BY_SCHEDULES
    if code := run_tests(modules, "--timeout=60", "--timeout-method=signal"):
        return BY_TESTS if code == pytest.ExitCode.TESTS_FAILED else BROKEN
    return 0 if passes_schedules(range(9, 201)) else BY_SCHEDULES


def start(fault: Fault | None) -> int:
    """Start a child that looks for a fault, or runs all tests without one; return its process id."""
    if pid := os.fork():
        return pid
    code = BROKEN
    faulthandler.dump_traceback_later(WALL_SECONDS, exit=True)
    try:
        if fault is None:
            code = look_for_faults(list(TARGETS))
        else:
            signal.setitimer(signal.ITIMER_PROF, CPU_SECONDS)
            fault.function.__code__ = fault.code
            for descriptor in (1, 2):
                os.dup2(os.open(os.devnull, os.O_WRONLY), descriptor)
            code = look_for_faults([sys.modules[fault.function.__module__]])
    finally:
        sys.stdout.flush()
        os._exit(code)


def try_faults(faults: list[Fault]) -> Iterator[tuple[Fault, str]]:
    """Yield each fault with what noticed it, using all processors."""
    names = {
        0: "nothing",
        BY_SCHEDULES: "schedules",
        BY_TESTS: "tests",
        -signal.SIGPROF: "time limit",
    }
    waiting, running = list(faults), dict[int, Fault]()
    while waiting or running:
        while waiting and len(running) < usable_processors():
            fault = waiting.pop()
            running[start(fault)] = fault
        pid, status = os.wait()
        fault, code = running.pop(pid), os.waitstatus_to_exitcode(status)
        if code not in names:
            sys.exit(f"\nthe tests could not run (exit code {code}) with {fault}")
        yield fault, names[code]


def enter_sandbox() -> None:
    """Replace this process by one that can write to no disk, unless it is one already."""
    if all(os.statvfs(path).f_flag & os.ST_RDONLY for path in ("/", ".", "/tmp")):
        return
    if shutil.which("bwrap") is None:
        sys.exit("Planted faults can delete files, so they need a sandbox. Install bubblewrap.")
    os.execvp("bwrap", [*SANDBOX.split(), sys.executable, *sys.orig_argv[1:]])


def main() -> None:
    """Plant faults, and print those that nothing notices."""
    parser = argparse.ArgumentParser()
    parser.add_argument("faults", type=int)
    parser.add_argument("seed", type=int)
    parser.add_argument("--only", default="", help="regular expression for file, line or change")
    asked = parser.parse_args()
    enter_sandbox()
    found = [fault for module, names in TARGETS.items() for fault in faults_in(module, names)]
    found = [fault for fault in found if re.search(asked.only, str(fault))]
    chosen = random.Random(asked.seed).sample(found, min(asked.faults, len(found)))
    print(
        f"{len(chosen)} of {len(found)} possible faults. First, the tests without any:", flush=True
    )
    # Children find libraries and kernels loaded. Charts are not: their threads do not survive a fork.
    run_tests(list(TARGETS), "-k", "test_ledger or changed_points")
    if "vl_convert" in sys.modules:
        sys.exit("These tests drew a chart, so a child that draws would hang. Choose other tests.")
    if os.waitpid(start(None), 0)[1]:
        sys.exit("The tests fail without a planted fault. Fix that first.")
    counts = Counter[str]()
    for fault, noticed_by in try_faults(chosen):
        counts[noticed_by] += 1
        if noticed_by == "nothing":
            print(f"\rnot noticed: {fault}")
        n_noticed = counts.total() - counts["nothing"]
        print(f"\r{n_noticed} of {counts.total()} faults noticed", end="", flush=True)
    print(":", ", ".join(f"{n} by {name}" for name, n in counts.most_common()))
    sys.exit(counts["nothing"] > 0.05 * len(chosen))


if __name__ == "__main__":
    main()
