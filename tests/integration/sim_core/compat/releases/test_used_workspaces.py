"""A release's workspace with shared, failed and unfinished runs, and its archive: see `used_project.py`."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

import quorumlab
from quorumlab.sim_core.models.external.request import seed_of
from tests.integration.sim_core.compat.releases.environment import in_their_environment
from tests.integration.sim_core.compat.releases.reading import Reading, read
from tests.integration.sim_core.compat.releases.used_project import (
    ARCHIVED,
    INTERRUPTED,
    KILLED,
    LAST_COMMANDS,
)
from tests.integration.sim_core.compat.releases.write_workspaces import ARCHIVES, KEY_FILE, ORIGIN
from tests.support.commands.inline import call
from tests.support.docs.pages import ROOT

RELEASE = "cb6c1a75"
on_both = pytest.mark.parametrize("database", ["sqlite", "postgresql"])


@pytest.fixture
def database():
    return "sqlite"


@pytest.fixture
def used(unpack, monkeypatch, database):
    monkeypatch.setenv("QUORUMLAB_CHECKPOINT_KEY_FILE", str(Path(KEY_FILE).absolute()))
    return unpack(f"{RELEASE}-used-{database}")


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


def expect_whole(expected: dict) -> None:
    """Where a later command changed what the release showed, the earlier value may be back."""
    assert expected["last"].keys() == LAST_COMMANDS.keys()
    for name, last in expected["last"].items():
        if name != "coarse":  # its results were erased, see below
            assert differences(read(name), last, expected["ended"][name][-1]) == {}, name


@on_both
def test_every_experiment_opens_whole_and_only_the_users_expectation_is_broken(used):
    expect_whole(used.expected)
    done = call("verify", columns=400)
    rejected = {
        f"run {run[:12]}: expect_column_values_to_be_between"
        for name in ("strict", "strict-first")
        for run in used.expected["ended"][name][0]["states"]["listed"]
        if "quarantined" in run
    }
    assert len(rejected) == 9
    assert set(re.findall(r"broken: (\S+ \S+ \S+)", done.out)) == rejected, done


@on_both
def test_failure_and_quarantine_of_another_experiment_do_not_show(used):
    for name in ("lenient", "short", "strict", "strict-first", "lenient-second"):
        assert differences(read(name), results(used.expected["ended"][name][0])) == {}, name


@on_both
@in_their_environment
def test_stored_runs_are_reused_under_a_new_name(used, database):
    ledger = []
    if database == "postgresql":
        url = json.loads((used.folder / "ledger.json").read_text())["url"]
        ledger = ["ledger=postgresql", f"ledger.url={url}"]
    for name in ("network-12", "fresh"):
        (ended,) = used.expected["ended"][name]
        arguments = LAST_COMMANDS[name]._replace(name=f"{name}-again").arguments
        done = call(*(word for word in arguments if word != "fresh=true"), *ledger, columns=400)
        assert f"({len(ended['runs']['run_id'])} reused)" in done.out, done
        assert differences(read(f"{name}-again"), results(ended)) == {}, name


@in_their_environment
def test_extension_reuses_the_runs_of_a_longer_experiment(used):
    for name, steps, longer in (("stock-3", 6, "stock-6"), ("diary-3", 6, "diary-6")):
        (ended,) = used.expected["ended"][longer]
        said = used.call("resume", name, f"simulation.steps={steps}")
        assert f"({len(ended['runs']['run_id'])} reused)" in said
        assert differences(read(name), results(ended)) == {}, name


def test_failed_experiment_keeps_its_own_errors(used):
    for name in ("too-long", "stretched"):
        assert quorumlab.load(name).runs["error"].str.contains("pop from empty list").all()


def test_finished_calibration_and_search_are_not_simulated_again(used):
    for name in ("fit", "search"):
        last = used.expected["last"][name]
        assert f"({last['runs']['state'].count('finished')} reused)" in used.call("resume", name)
        assert differences(read(name), last) == {}, name


@on_both
@in_their_environment
def test_interrupted_experiments_go_on_from_their_checkpoints(used):
    for name in INTERRUPTED:
        used.call("resume", name)
        assert differences(read(name), results(used.expected["resumed"][name])) == {}, name
        summary = json.loads((used.folder / "experiments" / name / "summary.json").read_text())
        assert 8 in [run["resumed_from_step"] for run in summary["runs"]]


@in_their_environment
def test_resume_brings_back_the_results_that_more_detail_erased(used):
    assert "f1" not in used.expected["last"]["coarse"]["runs"]
    found = quorumlab.load("coarse")
    assert found.state == "interrupted"
    assert "quorumlab resume coarse" in found.warnings[0]
    used.call("resume", "coarse")
    for name in ("coarse", "detailed"):
        assert differences(read(name), results(used.expected["ended"][name][0])) == {}, name


@pytest.mark.nightly
@on_both
def test_workspace_opens_whole_after_a_killed_migration(used):
    faults = {
        "QUORUMLAB_FAULT": "upgrade.migrated:1:kill",
        "PYTHONPATH": str(ROOT / "tests/support/faults/startup"),
    }
    command = [Path(sys.executable).with_name("quorumlab"), "status"]
    assert subprocess.run(command, env=os.environ | faults, check=False).returncode == KILLED
    expect_whole(used.expected)


def test_archive_is_reproduced_and_has_the_results_of_its_workspace(
    used, tmp_path_factory, monkeypatch
):
    folder = tmp_path_factory.mktemp("study")
    done = call(
        "reproduce", str(ARCHIVES / f"{RELEASE}-study.zip"), str(folder), "--yes", columns=400
    )
    assert done.code == 0, done
    assert "identical: all 28 repeated runs" in done.out
    monkeypatch.chdir(folder)
    without_paths = json.loads(json.dumps(used.expected["last"]).replace(f"{ORIGIN}/", ""))
    for name in ARCHIVED:
        assert differences(read(name), results(without_paths[name])) == {}, name
