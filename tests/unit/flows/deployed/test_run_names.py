"""Which names of flow runs name an experiment, and how."""

from types import SimpleNamespace

import pytest
from prefect.utilities.names import generate_slug

from quorumlab.flows.deployed import run_names
from quorumlab.flows.deployed.run_names import free_name, given_name, is_generated


def test_names_of_prefects_server_are_known_as_generated():
    assert all(is_generated(generate_slug(2)) for _ in range(100))


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("Intelligent-Saola", None),  # as Prefect's form has offered it
        ("alpha", "alpha"),
        ("../Quota, 2nd try!", "Quota-2nd-try"),
        ("実験", None),
        ("a" * 70, "a" * 64),
    ],
)
def test_given_name_is_one_that_an_experiment_can_have(monkeypatch, name, expected):
    monkeypatch.setattr(run_names, "flow_run", SimpleNamespace(name=name))
    assert given_name() == expected


def test_flow_runs_that_start_together_get_different_names(tmp_path):
    with free_name(tmp_path, "a" * 64) as first, free_name(tmp_path, "A" * 64) as second:
        assert (first, second) == ("a" * 64, "A" * 62 + "-2")
    with free_name(tmp_path, "a" * 64) as unused:
        assert unused == first
