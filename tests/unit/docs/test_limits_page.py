"""The page of limits states the numbers that the code enforces."""

from __future__ import annotations

import re
from typing import Any

from quorumlab.flows.archive import container
from quorumlab.flows.config import overrides, sweeps
from quorumlab.sim_core.analysis import designs
from quorumlab.sim_core.built_in.adapter import dry_run, model
from quorumlab.sim_core.built_in.engine.settings import SimulationConfig
from quorumlab.sim_core.built_in.engine.settings.traffic import TableTraffic
from quorumlab.sim_core.config.calibrate import CalibrateConfig
from quorumlab.sim_core.config.experiment import LimitsConfig
from quorumlab.sim_core.config.uncertainty import MAX_TABLE_CHARACTERS, MAX_TABLE_ROWS
from quorumlab.sim_core.methods.calibration.data import MAX_OBSERVATIONS
from quorumlab.sim_core.model_interface import outputs
from quorumlab.sim_core.model_interface.evidence import MAX_PRINTED_BYTES
from quorumlab.sim_core.runs import run_row
from quorumlab.sim_core.tables import cells, formats, sizes
from quorumlab.sim_core.text import yaml_limits
from quorumlab.sim_core.user_models.model_process import protocol
from quorumlab.sim_core.user_models.model_process.checkpoints import state_file
from quorumlab.sim_core.user_models.model_process.reading import kept_tables, report, text
from quorumlab.sim_core.user_models.outputs import MAX_ENDS
from quorumlab.sim_core.versions import delivery, fingerprints, freeze, layout
from quorumlab.tasks.mlflow import content
from tests.support.docs.pages import ROOT

UNITS = {"": 1, " KiB": 2**10, " MiB": 2**20, " GiB": 2**30}


def bound(schema: Any, key: str) -> int:
    return int(schema.model_json_schema()["properties"][key]["maximum"])


def test_page_has_the_limits_of_the_code() -> None:
    page = (ROOT / "docs" / "reference" / "limits.md").read_text("utf-8")
    stated = {
        what: [
            int(number.replace(",", "")) * UNITS[unit]
            for number, unit in re.findall(r"(\d[\d,]*)( [KMG]iB)?", rest)
        ]
        for what, rest in re.findall(r"(?m)^\| (.+?) \|(.+)$", page)[1:]
    }
    assert stated == {
        "YAML file": [yaml_limits.MAX_BYTES, yaml_limits.MAX_VALUES, yaml_limits.MAX_DEPTH],
        "Override": [overrides.MAX_CHARACTERS, overrides.MAX_NESTING],
        "Sweep": [sweeps.MAX_COMBINATIONS],
        "Design": [designs.MAX_ROWS],
        "Calibration": [
            CalibrateConfig.model_json_schema()["properties"]["factors"]["maxProperties"],
            MAX_OBSERVATIONS,
        ],
        "Table of observations (`calibrate.data`)": [MAX_TABLE_ROWS, sizes.MAX_UNPACKED_BYTES],
        "Table of scenarios (`design.path`)": [LimitsConfig().max_runs, sizes.MAX_UNPACKED_BYTES],
        "Table of draws (`uncertainty.table`)": [
            MAX_TABLE_ROWS,
            sizes.MAX_UNPACKED_BYTES,
            MAX_TABLE_CHARACTERS,
        ],
        "Archive, unpacked": [container.MAX_MEGABYTES, container.MAX_ENTRIES],
        "Experiment": [LimitsConfig().max_runs],
        "Points in MLflow": [content.MAX_POINTS],
        "Run": [run_row.MAX_STEPS],
        "Built-in model": [bound(SimulationConfig, key) for key in ("nodes", "flows_per_node")],
        "Its time per run": [LimitsConfig().max_seconds, model.MAX_FLOWS_PER_SECOND],
        "Its memory": [dry_run.MAX_SMALL_NODES],
        "Its traffic table": [TableTraffic().max_mb],
        "Your model's printed output": [text.MAX_BYTES, MAX_PRINTED_BYTES],
        "Files that a failed run has written": [
            outputs.MAX_SMALL_BYTES,
            MAX_PRINTED_BYTES,
            MAX_ENDS,
        ],
        "Its `collect.file`": [text.MAX_BYTES],
        "Its result": [report.MAX_DEPTH, report.MAX_NESTED, report.MAX_SERIES],
        "Its outputs kept in the workspace": [outputs.MAX_SMALL_BYTES, delivery.MAX_LARGE_BYTES],
        "Each worker's copy of its project": [layout.MAX_ENTRIES, layout.MAX_BYTES],
        "Its tables": [kept_tables.MAX_TABLES, kept_tables.MAX_BYTES * 3 // 4],
        "Its checkpoint": [state_file.MAX_BYTES],
        "One answer of its process": [protocol.MAX_LINE_BYTES],
        "Its project": [fingerprints.MAX_FILES, freeze.MAX_PROJECT_BYTES],
        "Its files copied to the workspace": [
            fingerprints.MAX_COPIED_BYTES,
            freeze.MAX_COPIED_IN_ALL,
        ],
        "Table for `compare`, or of observations, scenarios or draws": [
            sizes.MAX_UNPACKED_BYTES,
            formats.MAX_DEPTH,
            cells.MAX_ABSENT_CELLS,
        ],
    }
