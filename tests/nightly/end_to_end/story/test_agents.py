"""The agents of docs/built-in/plugins.md from the wheel, and what a user does next with that project."""

import json
import re
import runpy

import pytest
from mlflow import MlflowClient

import quorumlab
from tests.integration.end_to_end.story.conftest import services_of
from tests.integration.end_to_end.story.test_story import ended, next_night, run
from tests.support.commands.installed import install, wheel
from tests.support.commands.projects import ran
from tests.support.docs.pages import ROOT, blocks_of, commands_of, execute, text_of

__all__ = ["wheel"]
pytestmark = pytest.mark.timeout(1_800)
TUTORIAL = ROOT / "docs" / "built-in" / "plugins.md"
INIT, _, STUDY, SWEEP, *_ = commands_of(TUTORIAL)
TRUSTING, _, BATCH, APP, *_ = (b.text for b in blocks_of(TUTORIAL) if b.language == "python")
QUICK = ("orchestrator=none", "tracking=off", "output.plots=false", "experiment.replicates=1")
SCRIPT = """
import quorumlab.mesa
SEED = 1
print("threshold:", quorumlab.mesa.AnomalyModel(1, rng=SEED).nodes[1].threshold)
"""


@pytest.fixture(scope="module")
def project(wheel, tmp_path_factory):
    program = install(wheel, tmp_path_factory.mktemp("agents"), "all")
    run(program, *INIT)
    program.environment |= {"PREFECT_HOME": str(program.folder / "prefect_home"), "COLUMNS": "200"}
    program.folder /= "voting"
    yield program
    program.stop_all()


@pytest.fixture(scope="module")
def services(project):
    yield from services_of(project)


def test_killed_run_resumes_and_gives_what_the_model_gives_by_hand(project, monkeypatch):
    arguments = {"nodes": 12, "dissemination": "flood", "walk_rate": 0.3, "committee": 3}
    arguments["attack_start"] = 3  # the check of a resumed run needs a recall in its first steps
    settings = [f"parameters.{name}={value}" for name, value in arguments.items()]
    settings += ["simulation.steps=600", "checkpoint.every=100", "experiment.name=killed"]
    monkeypatch.delitem(project.environment, "PYTHONPATH")  # that of the tests plants the faults
    project.kill_at("commit.after", 1, "run", "model=voting", *QUICK, *settings)
    assert "warning" not in run(project, "resume", "killed")
    done = quorumlab.load("killed", workspace=project.workspace)
    (found,) = done.runs.itertuples()
    summary = json.loads((project.workspace / "experiments/killed/summary.json").read_text())
    assert summary["runs"][0]["resumed_from_step"] == 100
    network = runpy.run_path(str(project.folder / "model.py"))["Network"]
    model = network(**arguments, rng=int(done.agents.model_seed.iloc[0]))
    for _ in range(600):
        model.step()
    assert found.recall == model.datacollector.model_vars["recall"][-1]
    for name, table in model.datacollector.tables.items():
        assert done.table(name)[list(table)].to_dict("list") == table


@pytest.mark.parametrize("model", ["model.py:Network", "quorumlab.mesa:AnomalyModel", "script.py"])
def test_runs_are_reused_until_the_installed_agents_change(project, model):
    (project.folder / "script.py").write_text(SCRIPT)
    (core,) = project.command.parents[1].glob("lib/*/site-packages/quorumlab/sim_core")
    steps = () if model == "script.py" else ("simulation.steps=10",)
    command = "run", "--model", model, *QUICK, *steps, "validation=off"
    run(project, *command)
    for file, reused in (("built_in/adapter/mesa_view.py", 1), ("built_in/agents/agents.py", 0)):
        with (core / file).open("a") as source:
            source.write("CHANGED = True\n")
        assert f"({reused} reused)" in run(project, *command)


def test_tutorial_leads_to_a_verdict_in_mlflow(project, services):
    output = run(project, *STUDY)
    with (project.folder / "model.py").open("a") as file:
        file.write(f"\n\n{TRUSTING}\n")
    printed = " ".join((output + run(project, *SWEEP)).split())
    verdicts = re.findall(r"`(\w+ is \w+ in \w+)`", text_of(TUTORIAL))
    assert [verdict in printed for verdict in verdicts] == [True] * 4, printed
    client = MlflowClient(services.mlflow)
    groups = [each.experiment_id for each in client.search_experiments()]
    (found,) = client.search_runs(groups, "run_name = 'trust'")
    assert "trusting is better" in found.data.tags["mlflow.note.content"]
    execute(project, str(project.command.with_name("python")), "-c", BATCH)


def test_form_and_schedule_run_the_example(services):
    form = services.ask("GET", "deployments/name/model/voting").json()
    given = {"voter": ["plain", "witness"], "committee": 5, "dissemination": "flood", "nodes": 9}
    path = f"deployments/{form['id']}/create_flow_run"
    started = services.ask("POST", path, {"parameters": given}).raise_for_status().json()
    assert ended(services, {"id": {"any_": [started["id"]]}})["state_name"] == "Completed"
    assert next_night(services)["state_name"] == "Completed"


@pytest.mark.filterwarnings("ignore")  # of Solara's widgets
def test_app_of_the_tutorial_steps_the_model():
    solara = pytest.importorskip("solara", reason="it needs mesa[viz]")
    from ipyvuetify import Btn

    exec(APP, names := {})
    _, shown = solara.render(solara.AppLayout(children=[names["page"]]), handle_error=False)
    for button in ("Step", "Reset", "Step"):  # the last steps a new model
        shown.find(Btn, children=[button]).widget.click()
    assert names["page"].args[0].steps == 1


def test_model_of_the_library_resumes_from_its_checkpoint(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    settings = ("--model", "quorumlab.mesa:AnomalyModel", "parameters.nodes=9", "check_seed=false")
    for steps in (4, 12):
        done = ran(
            *settings,
            "experiment.replicates=1",
            "checkpoint.every=4",
            f"simulation.steps={steps}",
            name="e",
        )
    assert (done.runs[0]["resumed_from_step"], done.warnings) == (4, [])
