"""Any name and any number gets from a user's model to every output."""

import pytest

from quorumlab.flows.python.reading.load_results import load
from tests.support.own_models.arbitrary_model import (
    assert_tables_have,
    check_every_output,
    run_model,
    write_model,
)


@pytest.fixture(autouse=True)
def _in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_names_and_numbers_reach_every_output(tmp_path):
    check_every_output(1, tmp_path)


@pytest.mark.nightly
def test_postgresql_keeps_them_too(postgres):
    names, points = write_model(2)
    url = postgres.create().replace("+psycopg", "")
    run_model("ledger=postgresql", f"ledger.url='{url}'", "tracking=off", "output.plots=false")
    assert_tables_have(load("e").folder, names, points)
