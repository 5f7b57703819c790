"""A release's workspace with shared, failed and unfinished runs, and its archive: see `used_project.py`."""

from __future__ import annotations

import json
import re
from itertools import compress, product
from pathlib import Path

import pytest

import quorumlab
from quorumlab.sim_core.methods.calibration import findings
from quorumlab.sim_core.settings import ExecutorConfig
from quorumlab.sim_core.user_models.process.request import seed_of
from tests.integration.sim_core.ledger.earlier.reading import Reading, read
from tests.integration.sim_core.ledger.earlier.used_project import (
    ARCHIVED,
    LAST_COMMANDS,
    WITH_AGENTS,
    WITH_DATA,
)
from tests.integration.sim_core.ledger.earlier.write_workspaces import (
    ARCHIVES,
    KEY_FILE,
    NEWEST,
    ORIGIN,
)
from tests.support.commands.inline import call

N_REPEATED = {
    "cb6c1a75": 28,
    "e0139dfc": 34,
    "0f18191e": 34,
    "89b2842d": 34,
    "953cc4a6": 34,
    "c42d908e": 34,
    NEWEST: 40,
}
"""By release, the runs to repeat: 20 of the calibration, and all others of its archive."""
CONTINUED = "c42d908e"
"""0.8.0, the first release whose experiments with users' models go on."""
AT_NIGHT = (
    ("0f18191e", "postgresql"),
    ("89b2842d", "postgresql"),
    ("953cc4a6", "postgresql"),
    ("c42d908e", "postgresql"),
    (NEWEST, "postgresql"),
)
"""These releases have the schema of 0.4.0, so the cases with SQLite cover most of what is new."""
of_each_release = pytest.mark.parametrize("release", N_REPEATED)
on_both = pytest.mark.parametrize("database", ["sqlite", "postgresql"])
of_each_release_on_both = pytest.mark.parametrize(
    ("release", "database"),
    [
        pytest.param(*case, marks=pytest.mark.nightly if case in AT_NIGHT else ())
        for case in product(N_REPEATED, ("sqlite", "postgresql"))
    ],
)


@pytest.fixture
def database():
    return "sqlite"


@pytest.fixture
def release():
    """Return the last one in which experiments could change each other's results."""
    return "cb6c1a75"


@pytest.fixture
def used(unpack, monkeypatch, release, database):
    monkeypatch.setenv("QUORUMLAB_CHECKPOINT_KEY_FILE", str(Path(KEY_FILE).absolute()))
    return unpack(f"{release}-used-{database}")


@pytest.fixture(autouse=True)
def _with_withheld_intervals(monkeypatch):
    """The stored calibration has 80 effective draws. Its numbers show that it is read as it was fitted."""
    monkeypatch.setattr(findings, "UNRELIABLE", ())


def within_rounding(value: object) -> object:
    if isinstance(value, list):
        return [within_rounding(each) for each in value]
    return pytest.approx(value, rel=1e-9) if isinstance(value, float) else value


def differences(found: Reading, *allowed: Reading) -> dict[str, tuple]:
    """Return the columns that are as in none of the release's readings. New columns are welcome."""

    def is_equal(part: str, key: str, reading: Reading) -> bool:
        if (part, key) == ("runs", "model_seed"):  # the release gave a failed run's replicate
            runs = zip(*(reading[part][k] for k in (key, "replicate", "state")), strict=True)
            seeds = [seed_of(1, n) if state == "failed" else seed for seed, n, state in runs]
            return found[part][key] == seeds
        return found[part].get(key) == within_rounding(reading[part].get(key))

    return {
        f"{part}.{key}": (found[part].get(key), values)
        for part, columns in allowed[0].items()
        for key, values in columns.items()
        if not any(is_equal(part, key, reading) for reading in allowed)
    }


def results(reading: Reading) -> Reading:
    """Return a reading without what it took to simulate and store the runs."""
    runs = {key: values for key, values in reading["runs"].items() if key != "ledger_rows"}
    return reading | {"runs": runs, "times": {}}


def numbers(reading: Reading) -> Reading:
    """Return the results of a reading without the run keys and hashes, which depend on the libraries."""
    kept = results(reading)
    runs, steps = (
        {key: values for key, values in kept[part].items() if key not in ("run_id", "ledger_head")}
        for part in ("runs", "steps")
    )
    return {"runs": runs, "steps": steps}


def expect_whole(expected: dict) -> None:
    """Where a later command changed what the release showed, the earlier value may be back."""
    added_later = {"policies", *(each.name for each in (*WITH_AGENTS, *WITH_DATA))}
    assert expected["last"].keys() >= LAST_COMMANDS.keys() - added_later
    for name, last in expected["last"].items():
        if name != "coarse" or "f1" in last["runs"]:  # 0.3.0 erased its results, see below
            assert differences(read(name), last, expected["ended"][name][-1]) == {}, name


@pytest.mark.nightly_except("cb6c1a75-sqlite", "c42d908e-sqlite", f"{NEWEST}-sqlite")
@of_each_release_on_both
def test_every_experiment_opens_whole_and_only_the_users_expectation_is_broken(used, release):
    expect_whole(used.expected)
    # All runs of 0.3.0 are migrated. Those of later releases are the same, apart from those with tables.
    names = [[]] if release == "cb6c1a75" else [["strict"], ["strict-first"], ["town"], ["market"]]
    said = "".join(call("verify", *name, columns=400).out for name in names)
    assert said.count("ledger verified") == 2 * (release != "cb6c1a75")
    rejected = {
        f"run {run[:12]}: expect_column_values_to_be_between"
        for name in ("strict", "strict-first")
        for run in used.expected["ended"][name][0]["states"]["listed"]
        if "quarantined" in run
    }
    assert len(rejected) == 9
    assert set(re.findall(r"broken: (\S+ \S+ \S+)", said)) == rejected, said


@pytest.mark.nightly_except("sqlite")
@on_both
def test_failure_and_quarantine_of_another_experiment_do_not_show(used):
    for name in ("lenient", "short", "strict", "strict-first", "lenient-second"):
        assert differences(read(name), results(used.expected["ended"][name][0])) == {}, name


@pytest.mark.nightly
@of_each_release_on_both
def test_new_experiment_reuses_no_run_of_other_libraries_and_has_the_same_numbers(
    used, release, database, monkeypatch
):
    monkeypatch.setenv("RATE", LAST_COMMANDS["market"].rate)  # the project's version covers it
    ledger = []
    if database == "postgresql":
        url = json.loads((used.folder / "ledger.json").read_text())["url"]
        ledger = ["ledger=postgresql", f"ledger.url={url}"]
    for name in sorted(used.expected["ended"].keys() & {"network-12", "market"}):
        (ended,) = used.expected["ended"][name]
        arguments = LAST_COMMANDS[name]._replace(name=f"{name}-again").arguments
        done = call(*arguments, *ledger, columns=400)
        is_reused = release == NEWEST and name == "network-12"  # users' models have another stamp
        assert f"({2 if is_reused else 0} reused)" in done.out, done
        expected = numbers(ended)
        if name == "market":  # up to 0.9.0, the state after the first step was step 0
            expected["steps"]["step"] = [step + 1 for step in expected["steps"]["step"]]
        assert differences(read(f"{name}-again"), expected) == {}, name


@pytest.mark.nightly_except(CONTINUED)
@pytest.mark.parametrize("release", ["cb6c1a75", CONTINUED])
def test_users_model_of_another_python_is_resumed_to_the_numbers_of_its_release(used, release):
    assert ("starts over" in used.call("resume", "stock-halted")) == (release != CONTINUED)
    expected = used.expected["resumed"]["stock-halted"]
    assert read("stock-halted")["runs"]["sales"] == within_rounding(expected["runs"]["sales"])
    assert differences(read("stock-3"), used.expected["last"]["stock-3"]) == {}


@pytest.mark.nightly
@pytest.mark.parametrize("release", ["cb6c1a75", CONTINUED])
def test_extension_gives_the_numbers_of_a_longer_experiment(used, release):
    (longer,) = used.expected["ended"]["stock-6"]
    said = used.call("resume", "stock-3", "simulation.steps=6")
    assert ("starts over" in said) == (release != CONTINUED)
    assert read("stock-3")["runs"]["sales"] == longer["runs"]["sales"]


@pytest.mark.parametrize("release", ["953cc4a6", CONTINUED])
@pytest.mark.usefixtures("used")
def test_users_model_has_one_note_if_it_is_from_before_0_8(release):
    notes = [each for each in quorumlab.load("policies").warnings if "upgrade.md" in each]
    assert len(notes) == (release != CONTINUED)
    assert not any("upgrade.md" in each for each in quorumlab.load("network-12").warnings)


@pytest.mark.parametrize("release", ["0f18191e"])
def test_small_tables_are_read_from_the_file_that_they_share(used):
    assert not list(used.folder.glob("run_files/**/*.parquet")), "they would be read instead"
    for name, table, n_points in (("town", "agents", 2), ("fair", "firms", 1)):
        folder, expected = (
            used.folder / "experiments" / name / "tables",
            used.expected["last"][name],
        )
        assert len(list((folder / table).rglob("*.parquet"))) == n_points, "replicates share one"
        assert set(expected["tables"][f"{table}.replicate"]) == {0, 1}
        assert "ledger verified" in used.call("verify", name)
        assert differences(read(name), expected) == {}, name


def test_failed_experiment_keeps_its_own_errors(used):
    for name in ("too-long", "stretched"):
        assert quorumlab.load(name).runs["error"].str.contains("pop from empty list").all()


@pytest.mark.nightly_except("c42d908e")
@of_each_release
def test_finished_calibration_and_search_are_not_simulated_again(used):
    for name in ("fit", "search"):
        last = used.expected["last"][name]
        assert f"({last['runs']['state'].count('finished')} reused)" in used.call("resume", name)
        assert differences(read(name), last) == {}, name


@pytest.mark.parametrize(("release", "database"), [("c42d908e", "sqlite")])
def test_stored_calibration_with_few_draws_loses_its_posterior(used, monkeypatch):
    used.call("resume", "fit")
    file = quorumlab.load("fit").folder / "posterior.csv"
    assert file.exists()
    monkeypatch.setattr(findings, "UNRELIABLE", (findings.FEW_DRAWS,))
    refused = call("run", "simulation.nodes=5", f"uncertainty.table={file}", columns=400)
    assert "withholds its posterior" in refused.err
    assert "withheld" in used.call("resume", "fit")
    assert not file.exists()


@pytest.mark.nightly
@of_each_release_on_both
def test_interrupted_experiments_go_on_from_their_checkpoints_or_start_over(used, release):
    resumed = used.expected["resumed"]
    assert ("numpy 2.4.6 -> " in used.call("resume", "network-halted")) == (release != NEWEST)
    assert differences(read("network-halted"), numbers(resumed["network-halted"])) == {}

    said = used.call("resume", "stock-halted")
    goes_on = release in (CONTINUED, NEWEST)
    assert ("starts over" in said) != goes_on
    expected = resumed["stock-halted"]
    assert read("stock-halted")["runs"]["sales"] == within_rounding(expected["runs"]["sales"])
    if goes_on:
        assert differences(read("stock-halted"), results(expected)) == {}
        summary = json.loads((used.folder / "experiments/stock-halted/summary.json").read_text())
        assert 8 in [run["resumed_from_step"] for run in summary["runs"]]

    if "town-halted" in resumed:  # up to 0.8.0, it ran with Mesa 3.3
        said = used.call("resume", "town-halted")
        assert ("starts over" in said) != goes_on
        compared = results if release == NEWEST else numbers
        found = read("town-halted")
        if not goes_on:  # new runs begin with the initial state, as step 0
            numbered = found["steps"]["step"]
            later = {k: list(compress(own, numbered)) for k, own in found["steps"].items()}
            found["steps"] = later | {"step": [step - 1 for step in later["step"]]}
        assert differences(found, compared(resumed["town-halted"])) == {}


@pytest.mark.nightly
def test_resume_brings_back_the_results_that_more_detail_erased(used):
    assert "f1" not in used.expected["last"]["coarse"]["runs"]
    found = quorumlab.load("coarse")
    assert found.state == "interrupted"
    assert "quorumlab resume coarse" in found.warnings[0]
    used.call("resume", "coarse")
    ended = used.expected["ended"]
    assert differences(read("coarse"), numbers(ended["coarse"][0])) == {}
    assert differences(read("detailed"), results(ended["detailed"][0])) == {}


@pytest.mark.nightly
@on_both
def test_workspace_opens_whole_after_a_killed_migration(used):
    used.die_at("upgrade.migrated:1:kill")
    expect_whole(used.expected)


@pytest.mark.nightly_except("c42d908e")
@of_each_release
def test_archive_is_reproduced_and_has_the_results_of_its_workspace(
    used, release, tmp_path_factory, monkeypatch
):
    # Each experiment would start its own workers. test_archive.py has them.
    inline = ExecutorConfig(kind="inline")
    monkeypatch.setattr("quorumlab.flows.archive.repeating.ExecutorConfig", lambda **_: inline)
    folder = tmp_path_factory.mktemp("study")
    done = call(
        "reproduce", str(ARCHIVES / f"{release}-study.zip"), str(folder), "--yes", columns=400
    )
    assert done.code == 0, done
    assert re.search(rf"(identical|rounding): (all|\d+ of) {N_REPEATED[release]} rep", done.out)
    monkeypatch.chdir(folder)
    without_paths = json.loads(json.dumps(used.expected["last"]).replace(f"{ORIGIN}/", ""))
    for name in without_paths.keys() & ARCHIVED:
        for files in without_paths[name]["files"].values():
            files.pop("failure.txt", None)  # an archive has no files of failed runs
        assert differences(read(name), results(without_paths[name])) == {}, name
