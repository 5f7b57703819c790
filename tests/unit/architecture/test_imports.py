"""The version of the network covers all code that its results depend on."""

from __future__ import annotations

import ast
from pathlib import Path

from quorumlab.sim_core.built_in.adapter.identity import FOLDER
from quorumlab.sim_core.built_in.adapter.pin import file_hashes

SHARED = {"errors", "hashing", "schema", "text.messages"}
SHARED |= {"model_interface.entries", "model_interface.simulation", "system.folders.temporary"}
SHARED |= {"system.log"}
"""Modules that the network may import besides its own: none of them computes a result."""
OF_SIMULATION = {"Arrays", "Entries", "EntryKind", "ExecutionOptions", "Metrics"}
OF_SIMULATION |= {"RemoteObject", "digest_records"}
"""Types, and one function. The heads in `tests/support/network/baseline.yaml` hold that function in place."""


def imports_of(path: Path) -> set[str]:
    """Return the modules of this program that a file imports."""
    found: set[str] = set()
    for node in ast.walk(ast.parse(path.read_text("utf-8"))):
        if isinstance(node, ast.Import):
            found |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom) and node.module is not None:
            found.add(node.module)
    return {name for name in found if name.startswith("quorumlab")}


def test_network_imports_nothing_that_its_version_leaves_out() -> None:
    """Else a change there could change results without changing the keys of runs."""
    pinned = {
        name[6:-3].replace("/", ".") for name in file_hashes(FOLDER) if name.startswith("../")
    }
    allowed = {f"quorumlab.sim_core.{name}" for name in SHARED | pinned}
    for path in FOLDER.rglob("*.py"):
        others = {
            n for n in imports_of(path) if not n.startswith("quorumlab.sim_core.built_in.engine")
        }
        assert others <= allowed, path


def test_network_takes_no_other_computation_from_the_interface_of_models() -> None:
    taken = {
        alias.name
        for path in FOLDER.rglob("*.py")
        for node in ast.walk(ast.parse(path.read_text("utf-8")))
        if isinstance(node, ast.ImportFrom) and ".model_interface." in (node.module or "")
        for alias in node.names
    }
    assert taken == OF_SIMULATION
