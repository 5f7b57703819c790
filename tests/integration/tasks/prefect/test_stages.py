"""Prefect's server knows the stages of an experiment, and which needs which."""

import time

import httpx

NEEDS = {
    "plan": set(),
    "register": {"plan"},
    "simulate": {"register"},
    "validate": {"simulate"},
    "read-results": {"simulate", "validate"},
    "compare": {"read-results"},
    "write-results": {"compare", "validate"},
    "publish": {"compare", "write-results"},
}


def stages_of(api, name):
    wanted = {"flow_runs": {"name": {"any_": [name]}}}
    (run,) = httpx.post(f"{api}/flow_runs/filter", json=wanted, timeout=60).json()
    nodes = dict(httpx.get(f"{api}/flow_runs/{run['id']}/graph-v2", timeout=60).json()["nodes"])
    return {
        node["label"]: {nodes[parent["id"]]["label"] for parent in node["parents"]}
        for node in nodes.values()
        if node["label"] in NEEDS
    }


def test_graph_shows_the_stages_with_their_dependencies(program, prefect_api):
    small = ("simulation={nodes: 8, steps: 4}", "executor=inline", "output.plots=false")
    done = program.run(
        "run", "experiment.name=graph", "experiment.replicates=5", "tracking=off", *small
    )
    assert done.returncode == 0, done.stderr
    end = time.monotonic() + 60  # the server records task runs in the background
    while stages_of(prefect_api, "graph") != NEEDS and time.monotonic() < end:
        time.sleep(0.5)
    assert stages_of(prefect_api, "graph") == NEEDS
