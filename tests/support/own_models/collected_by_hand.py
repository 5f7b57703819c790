"""Run a Mesa model without quorumlab, and print its DataCollector's data frames as JSON.

It is a script, so that an environment with another Mesa can run it.
"""

import enum
import hashlib
import importlib
import inspect
import json
import random
import sys

import numpy as np


def plain(cell):
    """Return a cell as JSON holds it."""
    if isinstance(cell, enum.Enum):
        return cell.name
    if isinstance(cell, np.ndarray | np.generic):
        return plain(cell.tolist())
    if isinstance(cell, list | tuple):
        return list(map(plain, cell))
    if isinstance(cell, dict):
        return {str(key): plain(value) for key, value in cell.items()}
    return None if cell != cell else cell


def rows_of(frame):
    return plain(frame.to_dict("records"))


def derived(seed, name):
    """See docs/reference/models.md#derived-seeds."""
    return int.from_bytes(hashlib.sha256(f"{seed}/{name}".encode()).digest()[:4], "little") % 2**31


def run(place, parameters, seed, steps):
    module_name, name = place.split(":")
    module = importlib.import_module(module_name.removesuffix(".py"))
    kind = getattr(module, name)
    takes = inspect.signature(kind).parameters
    random.seed(derived(seed, "random"))
    np.random.seed(derived(seed, "numpy.random"))  # noqa: TID251, NPY002
    if "scenario" in takes:
        (scenario,) = (
            v for k, v in vars(module).items() if k.endswith("Scenario") and k != "Scenario"
        )
        model = kind(**parameters, scenario=scenario(rng=seed))
    elif "simulator" in takes:
        model = kind(**parameters, seed=seed, simulator=(simulator := module.ABMSimulator()))
        simulator.run_for(steps)
        return model
    else:
        model = kind(**parameters, **{"rng" if "rng" in takes else "seed": seed})
    for _ in range(steps):
        if model.running:
            model.step()
    return model


def tables_of(model):
    """Return the rows of each table. Those of agents are a list of the data frames that have them."""
    if (collector := getattr(model, "datacollector", None)) is None:
        return {}
    tables = {name: rows_of(collector.get_table_dataframe(name)) for name in collector.tables}
    if collector.model_reporters:
        tables["model"] = rows_of(collector.get_model_vars_dataframe())
    agents = [collector.get_agent_vars_dataframe()] if collector.agent_reporters else []
    agents += map(collector.get_agenttype_vars_dataframe, collector.agenttype_reporters)
    if agents:
        tables["agents"] = [rows_of(frame.reset_index()) for frame in agents]
    return tables


if __name__ == "__main__":
    sys.path.insert(0, "")
    print(json.dumps([tables_of(run(*each)) for each in json.loads(sys.argv[1])]))
