"""The limits of YAML count what a loader would build, and let through everything below them."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

from quorumlab.flows.config.compose.interpolations import refuse_large_interpolations
from quorumlab.flows.services.registration.project_deployments import read_prefect_yaml
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.text import yaml_limits


def loaded(folder: Path, text: str, encoding: str = "utf-8") -> Any:
    (folder / "a.yaml").write_text(text, encoding)
    return yaml.safe_load(yaml_limits.open_yaml(folder / "a.yaml"))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_anchors_and_merges_are_read(tmp_path: Path, encoding: str) -> None:
    found = loaded(tmp_path, "a: &a {β: 1}\nb: {<<: *a, c: 2}", encoding)
    assert found == {"a": {"β": 1}, "b": {"β": 1, "c": 2}}


def test_values_count_as_often_as_they_are_named(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(yaml_limits, "MAX_VALUES", 7)
    assert loaded(tmp_path, "[&a [1, 2], *a]") == [[1, 2], [1, 2]]
    with pytest.raises(ValueError, match="more than 7 values"):
        loaded(tmp_path, "[&a [1, 2], *a, 3]")


def test_aliases_add_their_depth(tmp_path: Path) -> None:
    inner = "[" * 49 + "]" * 49
    assert len(loaded(tmp_path, f"[&a {inner}, *a]")) == 2
    with pytest.raises(ValueError, match="more than 50 deep"):
        loaded(tmp_path, f"[&a {inner}, [*a]]")


@pytest.mark.parametrize(
    ("text", "reason"),
    [(f"[&a {'x' * 10_000}{', *a' * 1_100}]", "10 MiB"), ("'&a [*a]'", "a single string")],
    ids=["repeated text", "YAML in a text"],
)
def test_other_ways_to_hide_size_are_refused(tmp_path: Path, text: str, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        loaded(tmp_path, text)


@pytest.mark.parametrize("form", ["${s.v%d}", "${..v%d}", "${s[v%d]}", "${oc.select:s.v%d,0}"])
def test_interpolations_count_in_every_spelling(form: str) -> None:
    def levels(n: int) -> dict[str, Any]:
        return {"s": {"v0": 1} | {f"v{level + 1}": [form % level] * 10 for level in range(n)}}

    refuse_large_interpolations(levels(4))
    with pytest.raises(ConfigurationError, match=r"s\.v5: more than 100,000 values"):
        refuse_large_interpolations(levels(5))


def test_deployments_of_a_project_have_the_same_limits(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("prefect.yaml").write_text("deployments: &all [*all]")
    with pytest.raises(ConfigurationError) as refusal:
        read_prefect_yaml()
    assert str(refusal.value) == "prefect.yaml: line 1: *all refers to itself. Remove the reference"
