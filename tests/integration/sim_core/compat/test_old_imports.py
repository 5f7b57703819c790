"""Scripts and plug-ins of the first release, with the wheel installed."""

import os
import subprocess
import sys

import pytest

from tests.support.commands.installed import install, wheel
from tests.support.docs.pages import ROOT, execute

__all__ = ["wheel"]
OLD = ROOT / "tests/support/surface/ab4ed16"


@pytest.fixture(scope="module")
def installed(wheel, tmp_path_factory):
    folder = tmp_path_factory.mktemp("installed")
    program = install(wheel, folder, "all")
    # The checkout's kernels are compiled already. test_wheel.py shows that its modules are the same.
    program.environment["PYTHONPATH"] = str(ROOT / "deployments/package")
    (site,) = folder.glob("environment/lib/*/site-packages")
    offline = ("--quiet", "--no-index", "--no-deps", "--no-build-isolation", "--target", site)
    subprocess.run(
        [sys.executable, "-m", "pip", "install", *offline, OLD / "example_package"], check=True
    )
    return program


def output_of(python, code, folder, *path):
    environment = os.environ | {"PYTHONPATH": os.pathsep.join(map(str, path))}
    return subprocess.check_output(
        [python, "-c", code], cwd=folder, env=environment, text=True
    ).strip()


@pytest.fixture
def python(installed):
    return installed.command.with_name("python")


def test_old_script_and_plug_in_give_the_old_numbers_in_workers(installed, python):
    output = execute(
        installed, python, OLD / "script.py", "executor=processes", "executor.num_cpus=1"
    )
    assert output == (OLD / "script.txt").read_text()


@pytest.mark.parametrize("name", ["flows", "tasks", "sim_core"])
@pytest.mark.parametrize("file", [".py", "/__init__.py", "/api.py"])
def test_users_own_module_wins_even_at_the_end_of_the_path(python, tmp_path, name, file):
    path = tmp_path / "own" / f"{name}{file}"
    path.parent.mkdir(parents=True)
    path.write_text("run = 'mine'")
    module = f"{name}.api" if "api" in file else name
    code = f"import sys; sys.path.append('own'); from {module} import run; print(run, 'quorumlab' in sys.modules)"
    assert output_of(python, code, tmp_path) == "mine False"


def test_users_package_gets_no_modules_of_ours(python, tmp_path):
    (tmp_path / "flows").mkdir()
    (tmp_path / "flows/__init__.py").touch()
    code = "from importlib.util import find_spec; print(find_spec('flows.api'))"
    assert output_of(python, code, tmp_path) == "None"


def test_folder_of_data_does_not_hide_an_old_package(python, tmp_path):
    (tmp_path / "flows").mkdir()
    (tmp_path / "flows/monday.csv").touch()
    code = "from importlib.util import find_spec; print(find_spec('flows.register').origin)"
    assert output_of(python, code, tmp_path).endswith("quorumlab/flows/services/register.py")


def test_old_names_are_todays_objects_also_in_a_checkout(python):
    code = "from sim_core.errors import UserError; print(UserError.__module__)"
    assert (
        output_of(python, code, ROOT, ROOT / "deployments/package") == "quorumlab.sim_core.errors"
    )
