"""Each form of result that 0.9.0 has stored is read with the numbers that 0.9.0 gave: see `results_project.py`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import quorumlab
from quorumlab.sim_core.settings import ExecutorConfig
from tests.integration.sim_core.ledger.earlier.reading import read_results
from tests.integration.sim_core.ledger.earlier.results_project import QUERIES, RESUMED
from tests.integration.sim_core.ledger.earlier.write_workspaces import ARCHIVES, KEY_FILE
from tests.support.commands.inline import call

RELEASE = "120ee20f"
FINISHED = [name for name in QUERIES if name not in RESUMED]
COMPLETED = ("claims.flood", "claims.theft")
"""0.9.0 gave no value for these labels in the runs that repeat another label."""


@pytest.fixture
def stored(unpack, monkeypatch):
    monkeypatch.setenv("QUORUMLAB_CHECKPOINT_KEY_FILE", str(Path(KEY_FILE).absolute()))
    return unpack(f"{RELEASE}-results-sqlite")


def rounded(values):
    return json.loads(json.dumps(values), parse_float=lambda text: float(f"{float(text):.10g}"))


def assert_whole(name, query, expected):
    """Further columns are welcome."""
    found = read_results(name, **query)
    for part, stored_columns in expected.items():
        columns = {key: values for key, values in stored_columns.items() if key not in COMPLETED}
        assert rounded({key: found[part].get(key) for key in columns}) == rounded(columns), (
            name,
            part,
        )


def test_every_form_of_result_has_the_numbers_of_the_release(stored):
    for name, query in QUERIES.items():
        assert_whole(name, query, stored.expected["stored"][name])
    insurer = quorumlab.load("insurer")
    runs, claims = insurer.runs.set_index("run_id"), insurer.table("claims")
    for name in COMPLETED:
        rows = claims[claims["kind"] == name.removeprefix("claims.")]
        assert runs[name].dropna().to_dict() == rows.set_index("run_id")["cost"].to_dict()
    assert "ledger verified" in stored.call("verify")


def test_unfinished_sweep_ends_as_the_release_has_ended_it_and_no_file_changes(stored):
    assert "starts over" not in stored.call("resume", "room")
    assert_whole("room", RESUMED["room"], stored.expected["resumed"]["room"])
    stored.call("resume", "bills")
    delivered = stored.expected["delivered"]
    assert "the user's own text" in delivered.values()
    assert {name: Path(name).read_text() for name in delivered} == delivered


@pytest.mark.parametrize("name", ["field", "insurer", "outbreak"])
def test_run_is_replayed_although_its_results_have_other_forms_today(stored, name):
    done = call("replay", quorumlab.load(name).runs["run_id"].iloc[-1], columns=400)
    assert (done.code, "differ" in done.out) == (0, False), done


@pytest.mark.nightly
def test_archive_is_reproduced_with_every_form_of_result(stored, tmp_path_factory, monkeypatch):
    inline = ExecutorConfig(kind="inline")
    monkeypatch.setattr("quorumlab.flows.archive.repeating.ExecutorConfig", lambda **_: inline)
    folder = tmp_path_factory.mktemp("study")
    archive = str(ARCHIVES / f"{RELEASE}-results.zip")
    done = call("reproduce", archive, str(folder), "--yes", columns=400)
    assert (done.code, "identical: all" in done.out) == (0, True), done
    monkeypatch.chdir(folder)
    for name in FINISHED:
        assert_whole(name, QUERIES[name], stored.expected["stored"][name])
