"""Containers have no needless rights, no file has a secret, and the parts fit together."""

from __future__ import annotations

import json
import re
from importlib.metadata import distribution, version
from pathlib import Path
from typing import Any

import jsonschema
import pytest
import yaml

from quorumlab.flows.environment import QUIET, SETTINGS
from tests.unit.deployments.manifests import (
    BASE,
    DEPLOYMENTS,
    ROOT,
    WORKLOADS,
    documents,
    image_settings,
    of_kind,
    patched_resources,
    read_settings,
    selects,
)

RESOURCES = patched_resources()
TEMPLATES = {name: one["spec"]["template"] for name, one in of_kind(RESOURCES, *WORKLOADS).items()}
SERVICES: dict[str, Any] = yaml.safe_load((DEPLOYMENTS / "compose.yaml").read_text())["services"]
RAY = documents(DEPLOYMENTS / "ray" / "kuberay.yaml")[0]["spec"]
JOB = json.loads((BASE.parent / "jobs" / "work_pool.json").read_text())
PODS: dict[str, Any] = {
    **{name: template["spec"] for name, template in TEMPLATES.items()},
    "ray-head": RAY["headGroupSpec"]["template"]["spec"],
    "ray-worker": RAY["workerGroupSpecs"][0]["template"]["spec"],
    "job": JOB["job_configuration"]["job_manifest"]["spec"]["template"]["spec"],
}
SECRET = re.compile(r"PASSWORD|TOKEN|AUTH_STRING")
CONNECTIONS = {
    *((client, "postgres", 5432) for client in ("worker", "prefect", "mlflow", "dashboard")),
    *((client, "prefect", 4200) for client in ("worker", "register", "dashboard")),
    *((client, "mlflow", 5000) for client in ("worker", "dashboard")),
}
"""Client, server and port."""


@pytest.mark.parametrize("name", PODS)
def test_pod_has_no_rights_and_limits(name: str) -> None:
    pod = PODS[name]
    assert pod["securityContext"]["runAsNonRoot"] is True
    assert pod["securityContext"]["runAsUser"] > 0
    assert pod["securityContext"]["seccompProfile"] == {"type": "RuntimeDefault"}
    assert name == "ray-head" or pod["automountServiceAccountToken"] is False
    (container,) = pod["containers"]
    assert container["securityContext"] == {
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": True,
        "capabilities": {"drop": ["ALL"]},
    }
    assert {"cpu", "memory"} == set(container["resources"]["limits"])


@pytest.mark.parametrize("name", SERVICES)
def test_composed_service_has_no_rights_and_limits(name: str) -> None:
    service = SERVICES[name]
    assert service["read_only"] is True
    assert service["cap_drop"] == ["ALL"]
    assert service["security_opt"] == ["no-new-privileges:true"]
    assert int(service["user"].split(":")[0]) > 0
    assert {"mem_limit", "cpus", "pids_limit"} <= set(service)
    assert all(port.startswith("127.0.0.1:") for port in service.get("ports", []))


def test_no_file_has_a_secret() -> None:
    assert not of_kind(RESOURCES, "Secret")
    for path in BASE.glob("*.env"):
        assert not [name for name in read_settings(path) if SECRET.search(name)], path
    for name, pod in PODS.items():
        for entry in pod["containers"][0].get("env", []):
            assert not SECRET.search(entry["name"]) or "valueFrom" in entry, name
    for name, service in SERVICES.items():
        for variable, value in service.get("environment", {}).items():
            assert not SECRET.search(variable) or re.match(r"\$\{\w+:\?", value), name


def test_network_lets_through_what_is_needed_and_nothing_else() -> None:
    policies = of_kind(RESOURCES, "NetworkPolicy")
    deny = policies.pop("default-deny")["spec"]
    assert deny == {"podSelector": {}, "policyTypes": ["Ingress", "Egress"]}

    def selected(selector: dict[str, Any]) -> list[str]:
        return [n for n, t in TEMPLATES.items() if selects(selector, t["metadata"]["labels"])]

    def allowed(direction: str, side: str) -> set[tuple[str, str, int]]:
        return {
            (one, other, port["port"]) if direction == "egress" else (other, one, port["port"])
            for policy in policies.values()
            for rule in policy["spec"].get(direction, [])
            for peer in rule[side]
            if "namespaceSelector" not in peer
            for one in selected(policy["spec"]["podSelector"])
            for other in selected(peer["podSelector"])
            for port in rule["ports"]
        }

    assert allowed("egress", "to") == CONNECTIONS
    assert allowed("ingress", "from") == CONNECTIONS


def test_workers_and_ray_reach_each_other() -> None:
    resources = documents(DEPLOYMENTS / "ray" / "kuberay.yaml")
    policy = of_kind(resources, "NetworkPolicy")["ray"]["spec"]
    pods = TEMPLATES | {"ray": RAY["headGroupSpec"]["template"]}
    for side in (policy, policy["ingress"][0]["from"][0], policy["egress"][0]["to"][0]):
        chosen = {
            n for n, pod in pods.items() if selects(side["podSelector"], pod["metadata"]["labels"])
        }
        assert chosen == {"ray", "worker"}
    (component,) = documents(BASE.parent / "ray" / "kustomization.yaml")
    service = f"{resources[0]['metadata']['name']}-head-svc"  # as KubeRay names it
    assert component["configMapGenerator"][0]["literals"] == [f"RAY_HEAD={service}:6379"]


def test_entrances_ask_for_a_login() -> None:
    for name, ingress in of_kind(RESOURCES, "Ingress").items():
        annotations = ingress["metadata"]["annotations"]
        assert annotations["nginx.org/redirect-to-https"] == "true"
        if name != "prefect":  # it asks itself
            assert annotations["nginx.org/basic-auth-secret"] == f"{name}-users"
    assert RAY["authOptions"]["mode"] == "token"


def test_dashboard_cannot_write_to_the_workspace() -> None:
    mounts = PODS["dashboard"]["containers"][0]["volumeMounts"]
    assert [m["readOnly"] for m in mounts if m["mountPath"] == "/workspace"] == [True]
    assert SERVICES["dashboard"]["volumes"] == ["workspace:/workspace:ro"]
    address = read_settings(BASE / "dashboard.env")["QUORUMLAB_LEDGER_URL"]
    assert address.startswith("postgresql://dashboard@")


def test_flow_run_cannot_choose_what_its_job_executes() -> None:
    assert set(JOB["variables"]["properties"]) == {"name", "labels"}


def test_services_lead_to_a_port_of_a_workload() -> None:
    services = of_kind(RESOURCES, "Service")
    for name, service in services.items():
        template = TEMPLATES[name]
        assert service["spec"]["selector"].items() <= template["metadata"]["labels"].items()
        ports = {port["name"] for port in template["spec"]["containers"][0]["ports"]}
        assert {port["targetPort"] for port in service["spec"]["ports"]} <= ports
    for ingress in of_kind(RESOURCES, "Ingress").values():
        for path in ingress["spec"]["rules"][0]["http"]["paths"]:
            assert path["backend"]["service"]["name"] in services


def test_compose_and_kubernetes_start_the_same() -> None:
    """In Kubernetes, the ingress asks for the login, so the servers run as their makers start them."""
    plain = {"prefect": ["prefect", "server", "start"], "mlflow": ["mlflow", "server"]}
    for name, pod in PODS.items():
        container, service = pod["containers"][0], SERVICES.get(name, {})
        if name in TEMPLATES:
            assert container.get("args") == plain.get(name, service.get("command"))
            assert service["image"].startswith(container["image"])
        else:
            assert container["image"].endswith(f":{version('quorumlab')}")


def test_image_is_as_quiet_as_a_command() -> None:
    image = image_settings()[0]
    assert QUIET.items() <= image.items()
    assert all(image[name] == SETTINGS[name] for name in image.keys() & SETTINGS.keys())


def test_image_copies_files_that_exist_and_runs_as_an_ordinary_user() -> None:
    text = (DEPLOYMENTS / "Dockerfile").read_text()
    included = (DEPLOYMENTS / "Dockerfile.dockerignore").read_text().splitlines()
    for argv in re.findall(r"^COPY (?!--from)(.+)$", text, re.MULTILINE):
        for source in argv.split()[:-1]:
            assert (ROOT / source).exists()
            assert f"!{source}" in included
    assert re.findall(r"^USER (\d+)", text, re.MULTILINE) == ["10001"]


@pytest.mark.parametrize("name", ["cluster.yaml", "checkouts.yaml"])
def test_ray_accepts_the_configuration_of_a_cluster(name: str) -> None:
    schema = distribution("ray").locate_file("ray/autoscaler/ray-schema.json")
    (cluster,) = documents(DEPLOYMENTS / "ray" / name)
    jsonschema.validate(cluster, json.loads(Path(str(schema)).read_text()))


def test_image_has_rsync_for_ray_up() -> None:
    last_stage = (DEPLOYMENTS / "Dockerfile").read_text().rpartition("\nFROM ")[2]
    assert re.search(r"^RUN .*apt-get install .*\brsync\b", last_stage, re.MULTILINE)


def test_links_to_mlflow_lead_to_where_a_browser_finds_it() -> None:
    (published,) = SERVICES["mlflow"]["ports"]
    address = f"http://{published.rpartition(':')[0]}"
    assert read_settings(BASE / "worker.env")["MLFLOW_UI_URL"] == address
    (overlay,) = documents(BASE.parent / "overlays" / "example" / "kustomization.yaml")
    settings = {each["name"]: each["literals"] for each in overlay["configMapGenerator"]}
    (address,) = (
        s["value"] for s in PODS["job"]["containers"][0]["env"] if s["name"] == "MLFLOW_UI_URL"
    )
    assert f"MLFLOW_UI_URL={address}" in settings["worker"]
    assert f"MLFLOW_SERVER_CORS_ALLOWED_ORIGINS={address}" in settings["mlflow"]
