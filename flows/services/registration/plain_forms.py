"""Simplify the forms that Prefect generates from the signatures of quorumlab's flows.

For `steps: int | None = None`, Prefect's form shows the words 'Property is type "None"' and no
input box. For an integer without a default, the form shows an empty box, and Prefect's server still
accepts null. Optional fields are therefore rewritten as fields without a default. If a field offers
a list of choices or accepts several types, it keeps a tab for None, but a different tab is selected
when the form opens.

The form `experiment` contains a whole configuration, and the defaults of that configuration would
select the tab for None. Settings that would need this tab are therefore left out of the form. You
can still set them in a configuration that you paste as JSON.
"""

from __future__ import annotations

from typing import Any

from prefect.client.orchestration import get_client
from prefect.client.schemas.actions import DeploymentUpdate
from prefect.client.schemas.filters import WorkPoolFilter
from prefect.client.schemas.responses import DeploymentResponse

OURS = "quorumlab.flows."
NULL = {"type": "null"}
BOXES = ("integer", "number", "string")
PAGE = 200
Schema = dict[str, Any]


def deployments_in(pool: str) -> list[DeploymentResponse]:
    """Return the deployments of a work pool, ordered by name."""
    pool_filter = WorkPoolFilter.model_validate({"name": {"any_": [pool]}})
    deployments: list[DeploymentResponse] = []
    with get_client(sync_client=True) as client:
        while page := client.read_deployments(
            work_pool_filter=pool_filter, limit=PAGE, offset=len(deployments)
        ):
            deployments += page
    return sorted(deployments, key=lambda deployment: deployment.name)


def simplify_forms(pool: str) -> None:
    """Rewrite the forms of quorumlab's flows in a work pool. The user's flows are unchanged."""
    with get_client(sync_client=True) as client:
        for deployment in deployments_in(pool):
            entrypoint = deployment.entrypoint
            schema = deployment.parameter_openapi_schema
            if not (schema and entrypoint and entrypoint.startswith(OURS)):
                continue
            plain = plain_form(schema)
            if plain != schema:
                update = DeploymentUpdate.model_validate({"parameter_openapi_schema": plain})
                client.update_deployment(deployment.id, update)


def plain_form(schema: Schema) -> Schema:
    """Return the JSON schema of a flow's parameters with simplified fields.

    >>> steps = {"anyOf": [{"type": "integer"}, {"type": "null"}], "default": None}
    >>> plain_form({"properties": {"steps": steps}})["properties"]
    {'steps': {'type': 'integer'}}
    """
    fields = schema.get("properties", {})
    plain = schema | {"properties": {name: _simplify_field(f) for name, f in fields.items()}}
    sections = schema.get("definitions")
    if sections:
        plain["definitions"] = {
            name: _simplify_section(section) for name, section in sections.items()
        }
    return plain


def _simplify_section(section: Schema) -> Schema:
    shown = {}
    hidden = {}
    for name, field in section.get("properties", {}).items():
        if _is_unset(field) and "anyOf" in _simplify_field(field):
            hidden[f"^{name}$"] = field
        else:
            shown[name] = _simplify_field(field)
    plain = dict(section)
    if "properties" in section:
        plain["properties"] = shown
    if hidden:
        plain["patternProperties"] = hidden
    return plain


def _is_unset(field: Schema) -> bool:
    return NULL in field.get("anyOf", []) and field.get("default", ...) is None


def _simplify_field(field: Schema) -> Schema:
    """If a field's default is None, rewrite the field so that it starts empty in the form."""
    if not _is_unset(field):
        return field
    alternatives = [alternative for alternative in field["anyOf"] if alternative != NULL]
    alternatives.sort(
        key=lambda alternative: alternative.get("type") == "boolean"
    )  # a switch is never empty
    plain = {key: value for key, value in field.items() if key not in ("anyOf", "default")}
    first: Schema = alternatives[0]
    if (
        len(alternatives) == 1
        and first.get("type") in BOXES
        and not {"enum", "const"} & first.keys()
    ):
        return first | plain
    if len(alternatives) == 1 and "enum" in first:
        alternatives = [first | {"title": "choose"}]
    return plain | {"anyOf": [*alternatives, NULL | {"title": "not set"}]}
