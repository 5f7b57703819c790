"""The estimates of dry runs beside the real commands: `python -m tests.benchmarks.estimates [CASE ...]`.

Use it on an idle machine to set the constants of `flows/speed/estimates/totals.py`.
"""

from __future__ import annotations

import argparse
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import psutil

from quorumlab.flows.speed.estimates.totals import Cost
from tests.benchmarks.programs import workloads
from tests.benchmarks.programs.shapes import scaled, shapes

MODELS = (Path(workloads.__file__), Path(__file__).with_name("mesa_tools") / "wealth.py")
UNITS = {"s": 1, "min": 60, "h": 3600, "MB": 1}
RUN = (sys.executable, "-m", "quorumlab.flows.cli.main", "run")


def cases(scale: float) -> dict[str, list[str]]:
    """Return the arguments of `quorumlab run` by name."""
    found = {
        name: ["-m", "--model", f"workloads.py:{shape.model}", *shape.overrides()]
        for name, shape in shapes(scale).items()
    }
    mesa = ["-m", "--model", "wealth.py:Wealth", "parameters.width=10,15,20,25"]
    network = "simulation={nodes: 50, flows_per_node: 20, steps: 50}"
    return found | {
        "mesa": [*mesa, f"experiment.replicates={scaled(250, scale)}"],
        "network": [network, f"experiment.replicates={scaled(2_000, scale)}"],
        "quickstart": ["+study=quickstart"],
    }


def estimated(arguments: Sequence[str], folder: Path) -> Cost:
    """Return what a dry run prints."""
    printed = subprocess.check_output([*RUN, *arguments, "--dry-run"], cwd=folder, text=True)
    figures = re.findall(
        r"^(?:time|memory|disk) +about ((?:[\d,.]+ (?:s|min|h|MB) )+)", printed, re.MULTILINE
    )
    parts = (re.findall(r"(\S+) (\w+)", figure.replace(",", "")) for figure in figures)
    return Cost(*(sum(float(number) * UNITS[unit] for number, unit in part) for part in parts))


def measured(arguments: Sequence[str], folder: Path) -> Cost:
    """Return what the real command takes."""
    began, peak = time.perf_counter(), 0
    with psutil.Popen([*RUN, *arguments], cwd=folder, stdout=subprocess.DEVNULL) as command:
        while command.poll() is None:
            with suppress(psutil.NoSuchProcess):  # the next look counts
                family = [command, *command.children(recursive=True)]
                peak = max(peak, sum(process.memory_info().rss for process in family))
            time.sleep(0.2)
    seconds = time.perf_counter() - began
    if command.returncode:
        raise subprocess.CalledProcessError(command.returncode, arguments)
    files = (file for file in (folder / "workspace").rglob("*") if file.is_file())
    return Cost(seconds, peak / 2**20, sum(file.stat().st_size for file in files) / 1e6)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("words", nargs="*", metavar="CASE|KEY=VALUE", help=", ".join(cases(1)))
    parser.add_argument("--scale", type=float, default=1)
    options = parser.parse_args()
    known, overrides = cases(options.scale), [word for word in options.words if "=" in word]
    names = [word for word in options.words if "=" not in word] or list(known)
    if unknown := set(names) - set(known):
        parser.error(f"no case {', '.join(unknown)}. Choose from {', '.join(known)}")
    print(f"{'':12}{'seconds':>26}{'memory, MB':>26}{'disk, MB':>26}")
    print(f"{'':12}" + f"{'estimate / real':>26}" * 3)
    for name in names:
        with tempfile.TemporaryDirectory(prefix="quorumlab-") as folder:
            for model in MODELS:
                shutil.copy(model, folder)
            arguments = [*known[name], *overrides]
            pairs = zip(
                estimated(arguments, Path(folder)), measured(arguments, Path(folder)), strict=True
            )
        cells = (f"{guess:g} / {real:.1f} = {guess / real:.2f}" for guess, real in pairs)
        print(f"{name:12}" + "".join(f"{cell:>26}" for cell in cells), flush=True)


if __name__ == "__main__":
    main()
