"""Files of deployments/: Kubernetes' manifests with their patches, compose.yaml, the image."""

from __future__ import annotations

import json
import re
import shlex
from pathlib import Path
from typing import Any

import yaml

from tests.support.docs.pages import ROOT

DEPLOYMENTS = ROOT / "deployments"
BASE = DEPLOYMENTS / "kubernetes" / "base"
WORKLOADS = ("Deployment", "StatefulSet", "Job")


def documents(path: Path) -> list[dict[str, Any]]:
    """Return the documents of a YAML file."""
    return [document for document in yaml.safe_load_all(path.read_text()) if document]


def read_settings(path: Path) -> dict[str, str]:
    """Return the variables of an environment file."""
    lines = path.read_text().splitlines()
    return dict(line.split("=", 1) for line in lines if line and not line.startswith("#"))


def image_settings() -> tuple[dict[str, str], list[str]]:
    """Return the environment and the health check of the image."""
    text = (DEPLOYMENTS / "Dockerfile").read_text().replace("\\\n", " ")
    (environment,) = re.findall(r"^ENV (.*)$", text, re.MULTILINE)
    (check,) = re.findall(r"^HEALTHCHECK .*?CMD (.*)$", text, re.MULTILINE)
    return dict(word.split("=", 1) for word in shlex.split(environment)), json.loads(check)


def patched_resources() -> list[dict[str, Any]]:
    """Return the resources of the base as `kubectl kustomize` patches them."""
    (kustomization,) = documents(BASE / "kustomization.yaml")
    found = [doc for name in kustomization["resources"] for doc in documents(BASE / name)]
    for entry in kustomization["patches"]:
        (patch,) = documents(BASE / entry["path"])
        for resource in found:
            if re.fullmatch(entry["target"]["kind"], resource["kind"]):
                apply(patch, resource)
    return found


def apply(patch: Any, resource: dict[str, Any]) -> None:
    """Apply additions (RFC 6902), or merge annotations."""
    if isinstance(patch, dict):
        resource["metadata"]["annotations"].update(patch["metadata"]["annotations"])
        return
    for step in patch:
        assert step["op"] == "add"
        *path, last = step["path"].strip("/").split("/")
        target: Any = resource
        for part in path:
            target = target[int(part) if isinstance(target, list) else part]
        target[last] = step["value"]


def of_kind(resources: list[dict[str, Any]], *kinds: str) -> dict[str, dict[str, Any]]:
    """Return the resources of some kinds by name."""
    return {one["metadata"]["name"]: one for one in resources if one["kind"] in kinds}


def selects(selector: dict[str, Any], labels: dict[str, str]) -> bool:
    """Return whether a label selector selects."""
    rules = selector.get("matchExpressions", [])
    return selector.get("matchLabels", {}).items() <= labels.items() and all(
        labels.get(rule["key"]) in rule["values"] for rule in rules
    )
