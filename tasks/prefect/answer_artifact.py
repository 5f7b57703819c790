"""The one artifact that the page of a finished flow run lists: its answer.

Prefect lists a flow run's artifacts in the order of their random ids, and a click on one with a key
opens the history of that key over all flow runs. So the answer has no key, and is listed alone.

Programs look artifacts up by key, as in `Artifact.get("verdicts")`. These have Prefect's type `result`,
which its pages do not list.
"""

from __future__ import annotations

from typing import Any

from prefect.client.orchestration import SyncPrefectClient, get_client
from prefect.client.schemas.actions import ArtifactCreate
from prefect.client.schemas.filters import ArtifactFilter
from prefect.client.schemas.objects import Artifact
from prefect.runtime import flow_run

PROGRESS = "progress"
"""The key and the type of the progress bar."""
ANSWER = {"quorumlab": "answer"}
"""The metadata that tells the answer from artifacts of the user's code."""
RULE = "\n\n---\n\n"


def keep_for_programs(key: str, data: Any, description: str | None = None) -> None:
    """Store data under a key, without listing it on the page of the current flow run.

    Raises:
        httpx.HTTPError: the server does not answer.
    """
    with get_client(sync_client=True) as client:
        _create(client, type="result", key=key, data=data, description=description)


def show_answer(text: str, description: str) -> None:
    """Show Markdown as the answer of the current flow run, in place of its progress bar.

    Raises:
        httpx.HTTPError: the server does not answer.
    """
    with get_client(sync_client=True) as client:
        earlier = _listed(client)
        _create(client, type="markdown", data=text, description=description, metadata_=ANSWER)
        _unlist(client, earlier)


def show_above_answer(text: str, description: str) -> None:
    """Put a verdict on an experiment above its answer, if there is one. It replaces an earlier verdict.

    Raises:
        httpx.HTTPError: the server does not answer.
    """
    with get_client(sync_client=True) as client:
        answers = [str(each.data) for each in _listed(client) if each.metadata_ == ANSWER]
    below = [answer.rpartition(RULE)[2] for answer in answers]
    show_answer(RULE.join([text, *below]), description)


def clear_page() -> None:
    """Take the answer and the progress bar of an earlier try off the page of the current flow run.

    Raises:
        httpx.HTTPError: the server does not answer.
    """
    with get_client(sync_client=True) as client:
        _unlist(client, _listed(client))


def _listed(client: SyncPrefectClient) -> list[Artifact]:
    wanted = {"flow_run_id": {"any_": [flow_run.id]}, "type": {"any_": ["markdown", PROGRESS]}}
    found = client.read_artifacts(artifact_filter=ArtifactFilter.model_validate(wanted))
    return [each for each in found if each.metadata_ == ANSWER or each.key == PROGRESS]


def _unlist(client: SyncPrefectClient, artifacts: list[Artifact]) -> None:
    for each in artifacts:
        if each.key is not None:  # Prefect cannot change the type of an artifact
            _create(
                client, type="result", **each.model_dump(include={"key", "data", "description"})
            )
        client.delete_artifact(each.id)


def _create(client: SyncPrefectClient, **fields: Any) -> None:
    client.create_artifact(ArtifactCreate(flow_run_id=flow_run.id, **fields))
