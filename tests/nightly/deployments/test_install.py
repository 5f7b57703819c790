"""pip installs quorumlab beside the libraries that a user's model runs on, and leaves them alone."""

import re
import shutil

import pytest

from tests.support.commands.installed import wheel
from tests.support.commands.shell import copy_checkout

__all__ = ["wheel"]
pytestmark = [pytest.mark.timeout(3_600), pytest.mark.usefixtures("package_index")]
OWN = {"numpy": "2.3.5", "pandas": "2.3.3", "mesa": "3.3.1", "scipy": "1.16.3", "numba": "0.63.1"}
ACTIVATE = "source ../own/bin/activate; unset PYTHONPATH"
MODEL = """
import mesa

class Saver(mesa.Agent):
    wealth = 0

class Bank(mesa.Model):
    def __init__(self, income=1, savers=3, seed=None):
        super().__init__(seed=seed)
        self.income = income
        Saver.create_agents(self, savers)
        self.datacollector = mesa.DataCollector(
            {"total": lambda model: model.agents.agg("wealth", sum)}, {"wealth": "wealth"}
        )

    def step(self):
        for saver in self.agents:
            saver.wealth += self.income * (1 + self.random.random() / 1_000)
        self.datacollector.collect(self)
"""


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    folder = tmp_path_factory.mktemp("user")
    made = copy_checkout(folder / "clone")
    made.run(f"""
        git init; git add .; git -c user.name=test -c user.email=test@example.org commit -m All
        python -m venv ../own; {ACTIVATE}
        pip install {" ".join(f"{name}=={version}" for name, version in OWN.items())}
    """)
    yield made
    shutil.rmtree(folder)  # several GB


@pytest.mark.parametrize("source", ["wheel", "git"])
def test_libraries_stay_and_a_sweep_goes_through_every_service(shell, wheel, source, tmp_path):
    in_git = f"git+file://localhost{shell.folder}"  # pip 24.0 needs the host
    url = {"wheel": wheel.as_uri(), "git": in_git}[source]
    (tmp_path / "bank.py").write_text(MODEL)
    frozen = shell.run(f"""
        {ACTIVATE}
        pip uninstall --quiet --yes quorumlab
        pip install --quiet "quorumlab @ {url}"
        pip check
        pip freeze
    """)
    assert OWN.items() <= dict(re.findall(r"(?m)^(\S+)==(\S+)$", frozen.lower())).items()
    output = shell.run(f"""
        {ACTIVATE}; cd {tmp_path}; export COLUMNS=200
        quorumlab run -m --model bank.py:Bank parameters.income=1,3 simulation.steps=10 \
            experiment.replicates=5 executor=ray_local collect.every=1 2>&1
    """)
    assert re.search(r"total +30\.0\d* ± \S+ +90\.0", output), output  # 3 savers, 10 steps
    assert "income 3 is higher" in output
    assert "warning" not in output
    assert (tmp_path / "workspace/mlflow.db").is_file()
    output = shell.run(f"""
        {ACTIVATE}; cd {tmp_path}; export COLUMNS=200
        quorumlab run -m --model bank.py:Bank parameters.income=1,2,3 parameters.savers=1,2,3 \
            simulation.steps=10 2>&1
    """)
    for name in ("income", "savers"):  # the other one is 3 in the steepest curve
        assert f"(from 30 at {name} 1 to 90 at 3)" in output, output
    assert "warning" not in output
    assert len([*tmp_path.glob("workspace/experiments/*/report.html")]) == 2
