"""What each mechanism for speed gains: `python -m tests.benchmarks.mechanisms [NAME ...]`.

A mechanism is switched off by replacing a string in a copy of the package. Both copies then take turns with
the same command. A sample is the processor time of all its processes, which other programs hardly disturb.
The elapsed time is printed too, and needs an idle machine.
"""

import argparse
import ctypes
import os
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from statistics import median
from typing import NamedTuple

import quorumlab
from quorumlab.sim_core.inference.changes.speed import change_of
from tests.benchmarks.programs import workloads

PR_SET_CHILD_SUBREAPER = 36
TINY = ("--model", "workloads.py:queue", "parameters.speed=1.2,1.5", "experiment.replicates=20")
START = (
    *("--model", "mesa.examples:Schelling", "simulation.steps=20"),
    *("parameters.homophily=0.2,0.4,0.6,0.8,1", "parameters.density=0.5,0.7,0.9"),
)
SERIES = (
    *("--model", "workloads.py:Towns", "parameters.rate=0.3,0.4", "experiment.replicates=40"),
    *("simulation.steps=1000", "orchestrator=none", "tracking=off", "output.plots=false"),
)


class Mechanism(NamedTuple):
    """A command, and for each file a string with the substitute that switches a mechanism off."""

    arguments: tuple[str, ...]
    changes: dict[str, tuple[str, str]]


NO_THRESHOLD = ("gc.set_threshold(100_000, 20, 20)", "pass")
NO_TEMPLATE = ("sys.prefix", "'/nowhere'")
MECHANISMS = {
    "gathering": Mechanism(
        SERIES,
        {"sim_core/model_process/kinds/gathering.py": ("SECONDS = 0.1", "SECONDS = 0.0")},
    ),
    "forks": Mechanism(
        START, {"sim_core/system/machine/forked.py": ('sys.platform == "linux"', "False")}
    ),
    "templates": Mechanism(
        TINY,
        {
            "tasks/mlflow/store/database.py": NO_TEMPLATE,
            "flows/services/prefect/database.py": NO_TEMPLATE,
            "sim_core/system/folders/database_templates.py": ("cache_folder() /", "Path.cwd() /"),
        },
    ),
    "garbage": Mechanism(
        TINY,
        dict.fromkeys(
            ("flows/environment.py", "flows/services/prefect/temporary_server.py"), NO_THRESHOLD
        )
        | {"tasks/mlflow/publisher.py": NO_THRESHOLD},
    ),
}


def copy_of_package(original, folder, changes):
    """Return the folder from which a changed copy of the package is imported."""
    package = shutil.copytree(original / "quorumlab", folder / "quorumlab")
    for name, (old, new) in changes.items():
        source = (package / name).read_text("utf-8")
        if old not in source:
            sys.exit(f"{name} no longer has {old}")
        (package / name).write_text(source.replace(old, new), "utf-8")
    subprocess.run([sys.executable, "-m", "compileall", "-q", package], check=True)
    return folder


def measure(code, arguments):
    """Run a sweep in a new folder with the package in `code`, and return both kinds of time."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(workloads.__file__, folder)
        command = [Path(sys.executable).with_name("quorumlab"), "run", "-m", *arguments]
        variables = os.environ | {"PYTHONPATH": str(code)}
        began = time.perf_counter()
        subprocess.run(command, cwd=folder, env=variables, capture_output=True, check=True)
        elapsed = time.perf_counter() - began
        with suppress(ChildProcessError):  # none is left
            while True:
                os.wait()
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    used = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return {"processor time": used, "elapsed time": elapsed}


def report(name, with_it, without_it):
    for kind in with_it[0]:
        usual = [sample[kind] for sample in with_it]
        without = [sample[kind] for sample in without_it]
        change = change_of(without, usual, is_paired=True)
        print(
            f"{name}, {kind}: {median(usual):.1f} s with it, {median(without):.1f} s without it, "
            f"{change.ratio:.2f} times ({change.low:.2f} to {change.high:.2f})",
            flush=True,
        )


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help=f"default: {', '.join(MECHANISMS)}")
    parser.add_argument("--repeat", type=int, default=10, help="pairs of samples; default: 10")
    options = parser.parse_args()
    # Processes that outlive their parent become children of this one, so that their time counts.
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    chosen = {name: MECHANISMS[name] for name in options.names or MECHANISMS}
    with tempfile.TemporaryDirectory() as folder:
        unchanged = copy_of_package(Path(quorumlab.__file__).parents[1], Path(folder, "same"), {})
        for arguments in dict.fromkeys(each.arguments for each in chosen.values()):
            copies = {"": unchanged} | {
                name: copy_of_package(unchanged, Path(folder, name), each.changes)
                for name, each in chosen.items()
                if each.arguments == arguments
            }
            samples = {name: [] for name in copies}
            for turn in range(options.repeat):
                for name in reversed(copies) if turn % 2 else copies:
                    samples[name].append(measure(copies[name], arguments))
            usual = samples.pop("")
            for name, without in samples.items():
                report(name, usual, without)


if __name__ == "__main__":
    main()
