"""pyproject.toml declares what the code imports, and holds back what it uses privately."""

from __future__ import annotations

import ast
import re
import sys
import tomllib
from functools import cache
from importlib.metadata import packages_distributions

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from packaging.version import Version

from quorumlab.sim_core.system.extras import EXTRAS
from tests.support.docs.pages import ROOT

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
OPTIONAL = {
    Requirement(line): extra
    for extra, lines in PROJECT["optional-dependencies"].items()
    for line in lines
    if extra != "all"
}
DECLARED = [*map(Requirement, PROJECT["dependencies"]), *OPTIONAL]
SOURCES = ("flows", "tasks", "sim_core", "deployments/dashboard", "deployments/package")
USERS_PYTHON = ROOT / "sim_core/model_process"
"""Its code imports the libraries of a user's model, from the user's environment."""
NOT_IMPORTED = {
    "pip": "Ray runs it",
    "psycopg": "SQLAlchemy loads it",
    "py-spy": "`profile` runs it",
    "python-socks": "Prefect's websockets load it behind a SOCKS proxy",
    "seaborn": "users' figure functions import it",
}
PRIVATE_USE = {
    "great-expectations": "`ExpectationConfiguration`, and the identifiers of its stores in tasks/validation",
    "mesa": "patches of `collect` and `Model`, and the names in the worker's reading/mesa_names.py",
    "hydra-core": "its file source, override parser and error texts in flows/config",
    "mlflow": "the paths in its tables, its view tags, links, error texts and the response behind an error in tasks/mlflow; the variables and the application of its server in flows/services",
    "numba": "`numba.np.arraymath`, which workers load without SciPy; the state of its generators in the worker",
    "optuna": "the generation of a trial in sim_core/methods/search/sampler.py",
    "prefect": (
        "its command line, its model of a deployment, its reader of schedules, `AioSqliteConfiguration`, `set_database_config`, `create_app` "
        "and `_temporary_global_settings_context` in flows/services"
    ),
    "ray": "back-pressure, preloading and `start_ray_process` in tasks/execution",
}
"""Before you raise the upper bound of one of these, run `make test-all` with the new version."""


@cache
def imports() -> dict[str, set[str]]:
    """Return the imported names of other packages, each with the distributions that may provide it."""
    names: set[str] = set()
    for path in (path for folder in SOURCES for path in (ROOT / folder).rglob("*.py")):
        is_ours = not path.is_relative_to(USERS_PYTHON)
        for node in ast.walk(ast.parse(path.read_bytes())) if is_ours else ():
            if isinstance(node, ast.Import):
                names |= {alias.name for alias in node.names}
            elif isinstance(node, ast.ImportFrom) and not node.level:
                names |= {f"{node.module}.{alias.name}" for alias in node.names}
    needs_nothing, installed = {*sys.stdlib_module_names, "quorumlab"}, packages_distributions()
    return {
        name: set(map(canonicalize_name, installed.get(package, ())))
        for name in names
        if (package := name.partition(".")[0]) not in {*needs_nothing, "_typeshed"}
    }


def test_what_is_imported_is_declared() -> None:
    declared = {each.name for each in DECLARED}
    assert [name for name, providers in imports().items() if not providers & declared] == []


def test_what_is_declared_is_imported() -> None:
    unused = {each.name for each in DECLARED}.difference(*imports().values())
    assert unused == set(NOT_IMPORTED)


def test_process_of_a_model_starts_on_the_standard_library_alone() -> None:
    """A library is imported only once the model has turned out to use it, as Numba's cache is."""
    files = [path for path in USERS_PYTHON.rglob("*.py") if not path.match("compiled/numba_*")]
    names: set[str] = set()
    for node in (node for path in files for node in ast.parse(path.read_bytes()).body):
        if isinstance(node, ast.Import):
            names |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom) and not node.level:
            names.add(str(node.module))
    own = {path.stem for path in files if path.stem.startswith("_quorumlab")}
    assert {name.partition(".")[0] for name in names} - sys.stdlib_module_names - own == set()


def test_errors_name_the_extra_that_has_the_package_and_all_has_every_extra() -> None:
    assert {each.name: extra for each, extra in OPTIONAL.items()} == EXTRAS
    (everything,) = map(Requirement, PROJECT["optional-dependencies"]["all"])
    assert everything.extras == set(OPTIONAL.values())


def test_private_imports_are_known() -> None:
    private = {name: found for name, found in imports().items() if re.search(r"\._[^_]", name)}
    assert [name for name, providers in private.items() if not providers & set(PRIVATE_USE)] == []


@pytest.mark.parametrize("name", PRIVATE_USE)
def test_private_use_has_an_upper_bound_on_the_minor_version(name: str) -> None:
    (wanted,) = (each.specifier for each in DECLARED if each.name == name)
    bounds = {each.operator: Version(each.version) for each in wanted}
    assert bounds["<"].major == bounds[">="].major


def test_locked_versions_are_within_the_declared_ranges() -> None:
    lines = re.findall(r"^\w[^\\\n]*", (ROOT / "requirements.lock").read_text(), re.MULTILINE)
    locked = [
        (each.name, pin.version) for each in map(Requirement, lines) for pin in each.specifier
    ]
    for wanted in DECLARED:
        assert any(name == wanted.name and pin in wanted.specifier for name, pin in locked), wanted
