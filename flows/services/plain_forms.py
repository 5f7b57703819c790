"""Make the forms of quorumlab's deployments plain, after Prefect has made them from signatures.

For `steps: int | None = None`, Prefect's form shows the words 'Property is type "None"' and no box. It
shows an empty box for an integer without a default, and its server accepts null for that as well.
A list of choices, or a field of several types, keeps a tab for None, but opens on another.

The form `experiment` has a whole configuration, whose defaults would select that tab. Such a setting gets
no field, and is still accepted in a configuration that is pasted as JSON. Parameters that only programs of
earlier releases pass get no field either. The flow still takes them.
"""

from __future__ import annotations

from typing import Any

from prefect.client.orchestration import get_client
from prefect.client.schemas.actions import DeploymentUpdate
from prefect.client.schemas.filters import WorkPoolFilter

OURS = "quorumlab.flows."
OLD_PARAMETERS = {"quorumlab.flows.sweep.sweep": ("shares_of_liars",)}
"""By entry point."""
NULL = {"type": "null"}
BOXES = ("integer", "number", "string")
PAGE = 200
Schema = dict[str, Any]


def simplify_forms(pool: str) -> None:
    """Rewrite the forms of quorumlab's flows in a work pool. Those of the user's own flows stay."""
    of_pool = WorkPoolFilter.model_validate({"name": {"any_": [pool]}})
    with get_client(sync_client=True) as client:
        offset = 0
        while found := client.read_deployments(work_pool_filter=of_pool, limit=PAGE, offset=offset):
            offset += len(found)
            for deployment in found:
                entrypoint = deployment.entrypoint
                schema = deployment.parameter_openapi_schema
                if not (schema and entrypoint and entrypoint.startswith(OURS)):
                    continue
                plain = plain_form(schema, entrypoint)
                if plain != schema:
                    update = DeploymentUpdate.model_validate({"parameter_openapi_schema": plain})
                    client.update_deployment(deployment.id, update)


def plain_form(schema: Schema, entrypoint: str) -> Schema:
    """Return the JSON schema of a flow's parameters with plain fields.

    >>> steps = {"anyOf": [{"type": "integer"}, {"type": "null"}], "default": None}
    >>> plain_form({"properties": {"steps": steps}}, "any")["properties"]
    {'steps': {'type': 'integer'}}
    """
    old = OLD_PARAMETERS.get(entrypoint, ())
    fields = schema.get("properties", {})
    plain = schema | {"properties": {n: _plain(f) for n, f in fields.items() if n not in old}}
    sections = schema.get("definitions")
    if sections:
        plain["definitions"] = {name: _plain_section(each) for name, each in sections.items()}
    return plain


def _plain_section(section: Schema) -> Schema:
    shown = {}
    hidden = {}
    for name, field in section.get("properties", {}).items():
        if _is_unset(field) and "anyOf" in _plain(field):
            hidden[f"^{name}$"] = field
        else:
            shown[name] = _plain(field)
    plain = dict(section)
    if "properties" in section:
        plain["properties"] = shown
    if hidden:
        plain["patternProperties"] = hidden
    return plain


def _is_unset(field: Schema) -> bool:
    return NULL in field.get("anyOf", []) and field.get("default", ...) is None


def _plain(field: Schema) -> Schema:
    """Return a field whose default is None as one that starts empty."""
    if not _is_unset(field):
        return field
    kinds = [kind for kind in field["anyOf"] if kind != NULL]
    kinds.sort(key=lambda kind: kind.get("type") == "boolean")  # a switch is never empty
    plain = {key: value for key, value in field.items() if key not in ("anyOf", "default")}
    first: Schema = kinds[0]
    if len(kinds) == 1 and first.get("type") in BOXES and not {"enum", "const"} & first.keys():
        return first | plain
    if len(kinds) == 1 and "enum" in first:
        kinds = [first | {"title": "choose"}]
    return plain | {"anyOf": [*kinds, NULL | {"title": "not set"}]}
