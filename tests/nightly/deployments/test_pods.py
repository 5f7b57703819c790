"""The guide's Kubernetes deployment in a real cluster, with a Mesa project: `make test-containers`.

The tests share the cluster, and run in their order.
"""

import json
import shlex
from base64 import b64decode

import pytest
import yaml

from tests.support.commands.shell import copy_checkout
from tests.support.containers import team
from tests.support.containers.cluster import running_cluster
from tests.support.containers.engine import IMAGE
from tests.support.docs.pages import ROOT
from tests.support.hosts.network import wait_until
from tests.support.services.ports import free_port

pytestmark = pytest.mark.timeout(3600)
OVERLAY = "deployments/kubernetes/overlays/example"
PATIENTLY = f"--timeout={team.PATIENCE_SECONDS}s"
REPLICAS = {"postgres": 1, "prefect": 1, "mlflow": 2, "dashboard": 1, "worker": 2}
SMALL_NODE = """
- {op: add, path: /spec/template/spec/containers/0/imagePullPolicy, value: Never}
- {op: replace, path: /spec/template/spec/containers/0/resources/requests/cpu, value: 100m}
"""
"""All that the tests change in the pods: nothing is pulled, and they fit on two processors."""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    return team.write_project(tmp_path_factory.mktemp("pods") / "market")


@pytest.fixture(scope="module")
def shell(engine, project, tmp_path_factory):
    """Give the reader a cluster, certificates, and an overlay with the project's image."""
    recipe, image = ROOT / "deployments/project.Dockerfile", "localhost/market:test"
    engine.build("--file", recipe, f"--build-arg=QUORUMLAB={IMAGE}", "--tag", image, project)
    made = copy_checkout(tmp_path_factory.mktemp("checkout"))
    made.run("""for name in prefect mlflow dashboard; do
        openssl req -x509 -newkey rsa:2048 -nodes -keyout $name.key -out $name.crt -subj /CN=$name
    done""")
    file = made.folder / OVERLAY / "kustomization.yaml"
    overlay = yaml.safe_load(file.read_text())
    overlay["images"][0] |= {"newName": "localhost/market", "newTag": "test"}
    overlay["patches"] += [{"target": {"kind": "Deployment|StatefulSet|Job"}, "patch": SMALL_NODE}]
    file.write_text(yaml.safe_dump(overlay))
    with running_cluster(engine, [image]) as kubeconfig:
        made.environment["KUBECONFIG"] = str(kubeconfig)
        yield made
        print(made.attempt("kubectl get pods,events").stdout)
        print(made.attempt("kubectl logs --selector app --prefix --tail 40").stdout)


def listed(shell, what):
    return json.loads(shell.run(f"kubectl get {what} --output json"))["items"]


def secret(shell, name, key):
    return b64decode(
        json.loads(shell.run(f"kubectl get secret {name} -o json"))["data"][key]
    ).decode()


def run_in(shell, pod, *command):
    return shell.run(f"kubectl exec {pod} -- {shlex.join(command)}")


def wait_until_deployed(shell):
    shell.run(f"kubectl wait --for condition=Complete job/register {PATIENTLY}")
    shell.run(f"kubectl rollout status deployments,statefulsets {PATIENTLY}")


def expect_as_by_hand(shell, project):
    """Each worker must find the results, whichever has made them."""
    for pod in listed(shell, "pods --selector app=worker"):
        printed = run_in(shell, pod["metadata"]["name"], "python", "-c", team.READ, "shares")
        team.expect_as_by_hand(printed, project)


def test_kubectl_creates_workloads_and_their_secrets(shell, commands):
    shell.run(commands, typed="password\npassword\n")
    wait_until_deployed(shell)
    ingresses = listed(shell, "ingresses")  # no controller reads their secrets here
    assert len(ingresses) == 3
    for ingress in ingresses:
        assert secret(shell, ingress["spec"]["tls"][0]["secretName"], "tls.key")
        if users := ingress["metadata"]["annotations"].get("nginx.org/basic-auth-secret"):
            assert secret(shell, users, "htpasswd").startswith("alice:")


def test_sweep_survives_the_loss_of_the_pod_of_postgresql(shell, project):
    def n_finished_runs():
        return int(run_in(shell, "postgres-0", *team.PSQL, team.COUNT_FINISHED_RUNS))

    port = free_port()
    prefect = team.PrefectApi(f"http://127.0.0.1:{port}", secret(shell, "prefect", "AUTH_STRING"))
    forward = f"kubectl port-forward service/prefect {port}:4200"
    with shell.serve(forward, ready="grep Forwarding server-*.log"):
        prefect.pause_other_schedules()
        deployment = prefect.ask("GET", "deployments/name/model/market")["id"]
        form = {"share": list(team.SHARES), "pause": [0.4], "replicates": team.REPLICATES}
        path = f"deployments/{deployment}/create_flow_run"
        flow_run = prefect.ask("POST", path, {"name": "shares", "parameters": form})
        table = (
            "postgres-0",
            *team.PSQL,
            "SELECT to_regclass('run')",
        )  # the first experiment makes it
        wait_until(lambda: run_in(shell, *table).strip(), team.PATIENCE_SECONDS)
        wait_until(n_finished_runs, team.PATIENCE_SECONDS)
        assert n_finished_runs() < 8
        shell.run("kubectl delete pod postgres-0")
        prefect.wait_until_ready()
        prefect.expect_completed(flow_run["id"])
    expect_as_by_hand(shell, project)
    assert "report.html" in run_in(shell, "deployment/mlflow", "find", "/artifacts")


def test_pods_keep_their_users_and_read_only_roots_and_pass_their_probes(shell):
    shell.run(f"kubectl wait --for condition=Ready pods --selector app!=register {PATIENTLY}")
    for app, replicas in REPLICAS.items():
        pods = [pod["metadata"]["name"] for pod in listed(shell, f"pods --selector app={app}")]
        assert len(pods) == replicas
        for pod in pods:
            assert int(run_in(shell, pod, "id", "-u")) == (999 if app == "postgres" else 10001)
            touched = shell.attempt(f"kubectl exec {pod} -- touch /file")
            assert "Read-only file system" in touched.stderr
            status = run_in(shell, pod, "cat", "/proc/1/status").split()
            assert int(status[status.index("CapBnd:") + 1], 16) == 0
            assert status[status.index("NoNewPrivs:") + 1] == "1"
            assert status[status.index("Seccomp:") + 1] == "2"
    events = listed(shell, "events")
    assert not [each["message"] for each in events if "will be restarted" in each["message"]]
    assert "OOMKilled" not in shell.run("kubectl get pods --output json")


def test_changed_settings_replace_the_workers_and_keep_the_results(shell, project):
    shell.run(f"""
        echo TEAM=traders >> deployments/kubernetes/base/worker.env
        kubectl delete job register --ignore-not-found
        kubectl apply --kustomize {OVERLAY}
    """)
    wait_until_deployed(shell)
    wait_until(lambda: len(listed(shell, "pods --selector app=worker")) == 2, team.PATIENCE_SECONDS)
    assert run_in(shell, "deployment/worker", "printenv", "TEAM") == "traders\n"
    expect_as_by_hand(shell, project)
    assert "ledger verified" in run_in(shell, "deployment/worker", "quorumlab", "verify", "shares")
