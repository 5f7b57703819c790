"""A template may be code, so a form gives it no text. The nightly tests have the other files."""

import pytest

import quorumlab
from quorumlab.flows.deployed.model_form import model_form
from quorumlab.flows.sweep import sweep
from quorumlab.sim_core.errors import ConfigurationError
from tests.support.commands.projects import write

QUICK = "executor=inline tracking=off validation=off output.plots=false check_seed=false"


@pytest.mark.usefixtures("prefect_here")
def test_template_takes_numbers_from_a_form_but_no_text(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("QUORUMLAB_OVERRIDES", QUICK)
    model = "program: sh sim.sh\ntemplates: [sim.sh]\nparameters: {beds: 2}"
    write({"sim.sh": "echo x: $((10 * {{beds}}))", "conf/model/filled.yaml": model})
    model_form("filled")(beds=3, replicates=1, name="three")
    assert quorumlab.load("three").runs["x"].tolist() == [30]
    with pytest.raises(ConfigurationError, match=r"choices\.beds"):
        sweep(model="filled", parameters={"beds": ["PPID"]})
