"""Python imports this file when it starts: programs of tests have the faults that QUORUMLAB_FAULT asks for."""

import gc
import os

# Servers spend an eighth of their start on collecting garbage. quorumlab itself has this setting.
gc.set_threshold(100_000, 20, 20)

if os.environ.get("QUORUMLAB_FAULT"):
    import runpy
    from pathlib import Path

    from quorumlab.sim_core.system.machine import fault_points

    found = runpy.run_path(str(Path(__file__).parents[1] / "fault_points.py"))
    fault_points.actions.append(found["fault_point"])
    # A user's model cannot be saved in a process that has loaded the faults.
    if os.environ.pop("QUORUMLAB_FAULT_ONLY_HERE", None):
        del os.environ["QUORUMLAB_FAULT"]
