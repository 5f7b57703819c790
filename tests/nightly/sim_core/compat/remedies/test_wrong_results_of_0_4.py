"""Wrong results of 0.4.0 stay in their experiments, and reach no new one."""

from pathlib import Path

import pandas as pd
import pytest

import quorumlab
from tests.integration.sim_core.compat.releases import used_project
from tests.integration.sim_core.runs.records.test_moment_of_collection import DIARY, FARM, VILLAGE
from tests.nightly.sim_core.compat.remedies.commands import ONCE, today, values
from tests.support.commands.projects import write

FILES = {
    "farm.py": FARM,
    "village.py": VILLAGE,
    "d.py": DIARY,
    "m.py": """
        def trip(out=1, back=1):
            return out + back

        def cases():
            open("c.csv", "w").write("day,result\\n1,2\\n2,3\\nTotal,5")
    """,
}
TRIP = "m.py:trip parameters.out=1 'parameters.back=${parameters.out}'"
WEEKS = "simulation.steps=8 parameters.period=7 parameters.resets=true collect.again=false"


def result(found):
    return found.runs["result"].max()


CASES = {
    "design": (f"{TRIP} design=grid 'design.factors={{parameters.out: [5, 10]}}'", result, 11, 20),
    "draws": (
        f"{TRIP} 'uncertainty.factors={{parameters.out: {{low: 9.999, high: 10}}}}'",
        *(result, 11, 20),
    ),
    "total": ("m.py:cases collect.file=c.csv", result, 5, 3),
    "counter": (f"farm.py:Farm {WEEKS}", lambda found: found.runs["sales"][0], 1, 7),
    "in place": (
        "farm.py:Farm simulation.steps=3 collect.every=1",
        *(lambda found: found.agents["place"][0][0], 3, 0),
    ),
    "no clock": ("farm.py:Farm.without_clock collect.every=1", lambda f: len(f.agents), 2, 12),
    "zone": (
        "d.py:f parameters.zone=Europe/Berlin",
        *(lambda found: found.table("diary")["day"][0].hour, 23, 0),
    ),
    "arrays": (
        "village.py:Village simulation.steps=2 'collect.attributes=[cash,aid]'",
        *(lambda found: int("cash.mean" in found.runs), 0, 1),
    ),
}


# Mesa 3.5 copies what it collects of agents, so with it 0.4.0 was right about values changed in place.
@pytest.mark.parametrize(
    "case",
    [
        pytest.param(case, marks=pytest.mark.old_python_only if case == "in place" else ())
        for case in CASES
    ],
)
def test_new_name_gives_the_right_value_and_the_old_experiment_keeps_its_own(v040, case):
    model, read, wrong, right = CASES[case]
    write(FILES)
    v040(command := f"run --model {model} {ONCE} check_seed=false")
    assert "(0 reused)" in today(f"{command} experiment.name=new")
    today("resume old")
    found = [read(quorumlab.load(name)) for name in ("old", "new")]
    assert found == pytest.approx([wrong, right], abs=0.01)


def test_sound_runs_of_a_mesa_model_are_reused_and_extended_from_their_checkpoints(v040):
    write({"town.py": used_project.FILES["town.py"]})
    command = f"run --model town.py:Town collect.every=1 checkpoint.every=2 check_seed=false {ONCE}"
    v040(f"{command} simulation.steps=6")
    assert "(1 reused)" in today(f"{command} simulation.steps=6 experiment.name=new")
    assert "started over" not in today("resume new simulation.steps=8")
    old, new = (quorumlab.load(name).agents for name in ("old", "new"))
    assert len(new) == 9 * 4
    assert new[: len(old)].equals(old)


def test_checkpoint_without_the_values_of_its_agents_is_not_continued(v040):
    write(FILES)
    command = f"run --model farm.py:Farm collect.every=1 checkpoint.every=2 check_seed=false {ONCE}"
    v040(f"{command} simulation.steps=6 'comparison.metrics=[\"max(heat)\"]' parameters.peak=4")
    today(f"{command} simulation.steps=8 experiment.name=new parameters.peak=4")
    rows = quorumlab.load("new").agents
    assert [place[0] for place in rows["place"]] == rows["step"].tolist()
    today("resume old")
    assert values("max(heat)") == [37]


@pytest.mark.parametrize(
    ("own", "more"),
    [
        ("experiment.name=old", "experiment.replicates=3"),
        ("experiment.name=old", "simulation.steps=6"),
        ("", "experiment.replicates=3"),  # the extension gets another name
    ],
)
def test_extreme_of_agents_keeps_its_meaning_in_an_extension(v040, own, more):
    write({"town.py": used_project.FILES["town.py"]})
    settings = f"{' '.join(used_project.QUICK)} experiment.replicates=2 simulation.steps=4"
    v040(f"run --model town.py:Town {settings} 'comparison.metrics=[\"max(cash)\"]' {own}")
    (folder,) = Path("workspace/experiments").iterdir()
    before = pd.read_parquet(folder / "runs.parquet")
    assert "max(cash) is about the agents at the end" in today(f"resume {folder.name} {more}")
    (name,) = {each.name for each in folder.parent.iterdir()} - {folder.name} or {"old"}
    after = quorumlab.load(name)
    last = after.agents[after.agents["step"] == after.agents["step"].max()]
    assert after.runs["max(cash)"].tolist() == last.groupby("replicate")["cash"].max().tolist()
    if "replicates" in more:
        assert after.runs["max(cash)"].tolist()[:-1] == before["max(cash)"].tolist()


def test_command_with_libraries_starts_over_under_its_name(v040):
    write({"sim.py": "import jinja2; print('x: 1')"})
    v040(command := f"run --model 'python sim.py {{seed}}' {ONCE}")
    assert "kept as" in today(command)
    assert "(1 reused)" in today(command)


def test_script_that_joins_the_settings_to_the_steps():
    write({"m.py": "def f(rate=1): return {'stock': [rate, 2 * rate]}"})
    today(f"run -m --model m.py:f parameters.rate=1,3 {ONCE}")
    results = quorumlab.load("old")
    steps = results.steps.merge(results.runs[["run_id", "parameters.rate"]])
    assert steps.groupby("parameters.rate")["stock"].max().tolist() == values("stock") == [2, 6]
