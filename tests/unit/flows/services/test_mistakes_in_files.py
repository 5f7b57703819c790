"""Mistakes in prefect.yaml and in the password file are named."""

from pathlib import Path

import pytest

from quorumlab import UserError
from quorumlab.flows.services.registration.project_deployments import (
    project_deployments,
    read_prefect_yaml,
)
from quorumlab.tasks.services.service_processes import password_of
from tests.support.commands.projects import write

CLEAN = "name: a, entrypoint: quorumlab.flows.maintenance.clean, work_pool: {name: quorumlab}"


@pytest.mark.parametrize(
    ("files", "words"),
    [
        ({"prefect.yaml": "deployments: {name: a}"}, "prefect.yaml: deployments: expected a list"),
        ({"prefect.yaml": "deployments: [{name: a, work_pool: quorumlab}]"}, "work_pool"),
        (
            {"prefect.yaml": f"deployments: [{{{CLEAN}, parameters: {{dry_run: perhaps}}}}]"},
            "(?s)parameters: .*dry_run",
        ),
        ({"conf/study/v1.2.yaml": "# @package _global_\n"}, "a form's name cannot have a dot"),
    ],
)
def test_deployment_with_a_mistake_is_refused(files, words, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(files)
    with pytest.raises(UserError, match=words):
        next(project_deployments(read_prefect_yaml())).check()


def test_unreadable_password_file_can_be_deleted(tmp_path: Path):
    (tmp_path / "prefect.password").write_bytes(b"\xff\xfe")
    with pytest.raises(UserError, match=r"prefect\.password cannot be read: .* Delete it"):
        password_of(tmp_path)
