"""Do the agents agree with the engine in distribution? `python -m tests.support.anomaly.agreement`."""

import inspect

import pandas as pd
from scipy import stats

from quorumlab.mesa import AnomalyModel
from quorumlab.network import NetworkConfig
from quorumlab.sim_core.built_in.engine.metrics import summarise
from quorumlab.sim_core.built_in.engine.simulated_network import SimulatedNetwork
from tests.support.anomaly.margins import ALPHA, COMMON, LOOKS, MARGINS, SETTINGS, STEPS


def engine_config(arguments, steps):
    """Return the engine's settings for some arguments of `AnomalyModel`."""
    parameters = inspect.signature(AnomalyModel.__init__).parameters
    given = {name: each.default for name, each in parameters.items()} | arguments

    def same(*names):
        return {name: given[name] for name in names}

    campaign = {"family": "ddos", "start": given["attack_start"], "duration": steps}
    campaign |= same("node_share", "flow_share", "intensity")
    return NetworkConfig.model_validate(
        {
            "simulation": {"steps": steps, **same("nodes", "flows_per_node", "activation")},
            "traffic": {"kind": "gaussian", "campaigns": [campaign], **same("features")},
            "topology": {"kind": "lattice", **same("walk_rate")},
            "dissemination": {"kind": given["dissemination"]},
            "consensus": {"kind": "majority", **same("committee")},
            "adversary": {"kind": given["adversary"], "share": given["liars"]},
        }
    )


def engine_runs(arguments, replicates):
    network = SimulatedNetwork(engine_config(arguments, STEPS), seed=1, replicates=replicates)
    for _ in range(STEPS):
        network.step()
    for run in summarise(network.collect(), network.traffic.targets, STEPS):
        yield run | {"confirmations": run["true_confirmations"] + run["false_confirmations"]}


def agent_runs(arguments, replicates):
    for seed in replicates:
        model = AnomalyModel(**arguments, rng=seed)
        for _ in range(STEPS):
            model.step()
        series = model.datacollector.model_vars
        yield {
            "recall": series["recall"][-1],
            "benign_blocked_share": series["benign_blocked_share"][-1],
            "confirmations": sum(series["confirmed"]),
            "messages_sent": sum(series["messages_sent"]),
        }
        vars(model).clear()  # Mesa 3.3 keeps every model alive


def judge(measure, engine_rows, agent_rows):
    """Return both means, the interval of their difference, and the verdict of the two tests."""
    engine, agents = (pd.DataFrame(rows)[measure].dropna() for rows in (engine_rows, agent_rows))
    absolute, relative = MARGINS[measure]
    margin = max(absolute, relative * engine.mean())
    low, high = stats.ttest_ind(agents, engine, equal_var=False).confidence_interval(1 - 2 * ALPHA)
    verdict = "undecided"
    if -margin < low and high < margin:
        verdict = "equivalent"
    elif low > margin or high < -margin:
        verdict = "different"
    means = {"runs": len(agents), "engine": engine.mean(), "agents": agents.mean()}
    return means | {"low": low, "high": high, "margin": margin, "verdict": verdict}


def compare(setting):
    """Return a row for each measure, from the first look at which all agree or one differs."""
    arguments, engine, agents = COMMON | SETTINGS[setting], [], []
    for size in LOOKS:
        replicates = range(len(engine), size)
        engine += engine_runs(arguments, replicates)
        agents += agent_runs(arguments, replicates)
        found = pd.DataFrame([judge(each, engine, agents) for each in MARGINS], list(MARGINS))
        if set(found.verdict) == {"equivalent"} or "different" in set(found.verdict):
            break
    return found


if __name__ == "__main__":
    for name in SETTINGS:
        print(name, compare(name).round(4).to_string(), "", sep="\n", flush=True)
