"""The rendered Kubernetes manifests as pods of `podman kube play`.

Podman has no controllers and no services. So each workload becomes one pod, made from its
template. It is named after its service, and Podman's DNS finds it. We ask its probes as a kubelet would.
"""

import json
import os
import secrets
from base64 import b64encode
from copy import deepcopy

import httpx
import yaml

from tests.support.containers.team import PATIENCE_SECONDS
from tests.support.docs.pages import ROOT
from tests.support.hosts.network import wait_until

WORKLOADS = ("Deployment", "StatefulSet", "Job")
NETWORK = "pods"


def secrets_of_the_guide(prefect_password):
    keys = {
        "worker": "LEDGER_PASSWORD",
        "prefect": "PREFECT_DATABASE_PASSWORD",
        "mlflow": "MLFLOW_DATABASE_PASSWORD",
        "dashboard": "DASHBOARD_DATABASE_PASSWORD",
    }
    postgres = {key: secrets.token_hex(32) for key in ("POSTGRES_PASSWORD", *keys.values())}
    values = {name: {"DATABASE_PASSWORD": postgres[key]} for name, key in keys.items()} | {
        "postgres": postgres,
        "ray": {"auth_token": secrets.token_hex(32)},
        "checkpoints": {"checkpoint.key": secrets.token_hex(32)},
    }
    values["prefect"]["AUTH_STRING"] = prefect_password
    return values


def resource(kind, name, **content):
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, **content}


class Pods:
    def __init__(self, engine, folder, image, prefect_password):
        self.engine, self.folder = engine, folder
        name, tag = image.split(":")
        overlay = {
            "resources": [os.path.relpath(ROOT / "deployments/kubernetes/base", folder)],
            "images": [{"name": "quorumlab", "newName": name, "newTag": tag}],
        }
        (folder / "kustomization.yaml").write_text(yaml.safe_dump(overlay))
        rendered = list(yaml.safe_load_all(engine.run("kubectl", "kustomize", folder)))
        self.settings = [each for each in rendered if each["kind"] == "ConfigMap"]
        self.workloads = {
            each["metadata"]["name"]: each["spec"] for each in rendered if each["kind"] in WORKLOADS
        }
        engine.run("podman", "network", "create", NETWORK)
        self.secrets = secrets_of_the_guide(prefect_password)
        for secret, values in self.secrets.items():
            data = {key: b64encode(value.encode()).decode() for key, value in values.items()}
            engine.run("podman", "secret", "create", secret, "-", given=json.dumps(data))

    def _play(self, resources):
        command = ("podman", "kube", "play", f"--network={NETWORK}", "-")
        self.engine.run(*command, given=yaml.safe_dump_all(resources))

    def spec(self, name):
        return self.workloads[name]["template"]["spec"]

    def start(self, name):
        claims = [
            {"name": each["metadata"]["name"], "persistentVolumeClaim": {"claimName": name}}
            for each in self.workloads[name].get("volumeClaimTemplates", ())
        ]
        spec = deepcopy(self.spec(name))
        spec["volumes"] = [self._as_of_a_kubelet(name, each) for each in spec["volumes"] + claims]
        spec["containers"][0]["imagePullPolicy"] = "Never"  # Podman would look for a newer one
        for port in spec["containers"][0].get("ports", ()):  # tests ask only loopback addresses
            port |= {"hostIP": "127.0.0.1", "hostPort": port["containerPort"]}
        self._play([*self.settings, resource("Pod", name, spec=spec)])

    def _as_of_a_kubelet(self, name, volume):
        """Make a volume as Kubernetes does. Podman 4.3 has no `fsGroup`, and leaves that of a secret empty."""
        folder, files = self.folder / f"{name}-{volume['name']}", {}
        if claim := volume.get("persistentVolumeClaim"):
            folder, mode = self.folder / f"claim-{claim['claimName']}", 0o2775
        elif "emptyDir" in volume:
            mode = 0o777
        elif secret := volume.get("secret"):
            mode, files = 0o755, self.secrets[secret["secretName"]]
        else:
            return volume
        folder.mkdir(exist_ok=True)
        os.chown(folder, 0, self.spec(name)["securityContext"].get("fsGroup", 0))
        folder.chmod(mode)
        for file, text in files.items():
            (folder / file).write_text(text)
        return {"name": volume["name"], "hostPath": {"path": str(folder)}}

    def run(self, name, *command, check=True):
        return self.engine.run("podman", "exec", f"{name}-{name}", *command, check=check)

    def facts(self, name):
        return json.loads(self.engine.run("podman", "inspect", f"{name}-{name}"))[0]

    def address(self, name):
        (port,) = self.spec(name)["containers"][0]["ports"]
        return f"http://127.0.0.1:{port['containerPort']}"

    def passes(self, name, probe):
        probe = self.spec(name)["containers"][0][probe]
        if "exec" in probe:
            script = '"$@" > /dev/null; echo $?'
            return self.run(name, "sh", "-c", script, "-", *probe["exec"]["command"]).strip() == "0"
        try:
            address = self.address(name) + probe["httpGet"]["path"]
            return httpx.get(address, timeout=probe.get("timeoutSeconds", 1)).status_code < 400
        except httpx.TransportError:
            return False

    def wait_until_ready(self, name):
        try:
            for probe in ("startupProbe", "readinessProbe", "livenessProbe"):
                wait_until(lambda probe=probe: self.passes(name, probe), PATIENCE_SECONDS // 3)
        finally:
            print(
                name, self.engine.run("podman", "logs", "--tail=20", f"{name}-{name}", check=False)
            )
