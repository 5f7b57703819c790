"""Python imports this file when it starts: programs of tests have the faults that QUORUMLAB_FAULT asks for."""

import os
import runpy
from pathlib import Path

if os.environ.get("QUORUMLAB_FAULT"):
    from quorumlab.sim_core.machine import fault_points

    found = runpy.run_path(str(Path(__file__).parents[1] / "fault_points.py"))
    fault_points.actions.append(found["fault_point"])
