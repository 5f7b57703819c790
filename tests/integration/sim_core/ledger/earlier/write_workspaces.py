"""Let a release write the workspaces that later versions must open.

    python -m tests.integration.sim_core.ledger.earlier.write_workspaces COMMIT CHECKOUT

CHECKOUT is a checkout of the release after `make setup-dev`. An archive has `workspace/`, a user's model,
`ledger.sql` for PostgreSQL, and `expected.json`: the runs of each experiment as the release reported them,
those of interrupted ones after it had resumed them.

`COMMIT-used-*` has the experiments of `used_project.py`, and `COMMIT-study.zip` is what `quorumlab archive`
made of some. There, `expected.json` has readings (see `reading.py`) by moment and experiment:

    ended      a list, with a reading right after each of the experiment's own commands
    last       after all commands, as the workspace is packed
    resumed    after the release has resumed an interrupted experiment

`COMMIT-results-sqlite.tar.xz` has the experiments of `results_project.py`, and `COMMIT-results.zip` is the
archive of the finished ones. There, `expected.json` has `stored`, `resumed` and the `delivered` files.
Releases have them from 0.9.0 on. With `results` as a third argument, nothing else is written.

`COMMIT-prefect.tar.xz` has only Prefect's database, with the deployments of `up` and one flow run.
Releases have it from 0.6.0 on.
"""

from __future__ import annotations

import json
import os
import platform
import shutil
import sqlite3
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.integration.sim_core.ledger.earlier import results_project
from tests.integration.sim_core.ledger.earlier.used_project import (
    ARCHIVED,
    FILES,
    HISTORY,
    INTERRUPTED,
    KILLED,
    LAST_COMMANDS,
)
from tests.support.services.postgres import find_programs, postgres_server

ARCHIVES = Path(__file__).with_name("workspaces")
NEWEST = "bb7aff69"
"""0.9.0. It ran with the locked libraries, so its experiments go on, until those are upgraded."""
ORIGIN = Path("/tmp/quorumlab-release")
"""Where they are written. The workspaces remember it, so tests open them as moved ones."""
LINK = Path("/tmp/quorumlab-checkout")
"""Leads to the checkout. A checkpoint names the file of a library's lambda, and is signed."""
COMMON = ("executor=inline", "orchestrator=none", "output.plots=false", "experiment.replicates=2")
NETWORK = ("-m", "adversary=none,poisoner", "simulation.nodes=6", "simulation.steps=24")
HALTED = ("experiment.seed=2", "checkpoint.every=8", "ledger.segments_at_once=1", "tracking=off")
OWN = ("-m", "--model", "shop.py:simulate", "parameters.speed=1,2")
CLINIC = ("-m", "--model", "clinic.py:Clinic", "parameters.minutes=0.5,0.8", "simulation.steps=24")
WALK = ("-m", "--model", "walk.py:Walk", "parameters.drift=0,1", "simulation.steps=24")
OLD_KEYS = ("detector.robust=true", "cost.missed=2", "cost.blocked=1", "checkpoint.keep=3")
EXPERIMENTS = {
    "sweep": NETWORK,
    "halted": (*NETWORK, *HALTED),
    "tuned": (*NETWORK, *OLD_KEYS, "ledger.detail=all", "tracking=off"),
    "shop": OWN,
    "shop-halted": (*OWN, *HALTED),
    "clinic": CLINIC,
    "clinic-halted": (*CLINIC, *HALTED),
    "walk": WALK,
    "walk-halted": (*WALK, *HALTED),
}
SPECIAL = {
    "ab4ed16": ["tuned"],
    "5c4aa13": ["shop", "shop-halted"],
    "9c10224": ["shop", "shop-halted", "clinic", "clinic-halted", "walk", "walk-halted"],
}
"""Experiments on SQLite beyond the two of the built-in model. Later releases have a used workspace."""
WITHOUT_PREFECT = (*SPECIAL, "cb6c1a75", "e0139dfc", "0f18191e")
"""0.5.0 has the Prefect of 0.6.0, and `up` of earlier releases makes requests to other hosts."""
WITHOUT_RESULTS = (*WITHOUT_PREFECT, "89b2842d", "953cc4a6", "c42d908e", "bb7aff69")
SHOP = """import random


def simulate(seed, speed=1):
    return {"wait": random.Random(seed).expovariate(speed)}
"""
MODELS = {
    "clinic.py": """import random


class Clinic:
    def __init__(self, minutes=0.8, seed=None):
        self.random, self.minutes, self.last, self.waits = random.Random(seed), minutes, 0.0, []

    def step(self):
        for _ in range(20):
            gap, treatment = self.random.expovariate(1), random.uniform(0, 2 * self.minutes)
            self.last = max(0.0, self.last + treatment - gap)
            self.waits.append(self.last)

    def metrics(self):
        return {"wait": sum(self.waits) / len(self.waits)}
""",
    "walk.py": """import random


class Walk:
    def __init__(self, drift=0):
        self.drift, self.x = drift, 0.0

    def step(self):
        self.x += random.gauss(self.drift, 1)
        with open("walk.log", "a") as log:
            print(self.x, file=log)

    def metrics(self):
        return {"wait": self.x}
""",
}
"""One model draws from its own generator and the global one. The other gets no seed, and appends."""
KEY_FILE = "workspace/checkpoint.key"
"""Signs the checkpoints in an archive, and nothing else."""
LEFT_OUT = ("logs", "__pycache__", ".in-use-*")
"""The mark of a killed command has the kernel's boot ID in its name, and keeps other hosts out."""
STARTUP = """import os, platform, runpy
platform.platform = platform.system
if os.environ.get("QUORUMLAB_FAULT"):
    runpy.run_path({faults!r})
del os.environ["QUORUMLAB_FAULT"], os.environ["PYTHONPATH"]
"""
"""Injects the fault into the command alone. In a model's process, its files would count as inputs.

It also hides the kernel's version, which cannot be taken out of a study's ZIP file afterwards.
"""


@dataclass(frozen=True)
class Release:
    commit: str
    checkout: Path

    def call(self, *arguments: str, code: int = 0, **variables: str) -> None:
        """Run a command that must end with `code`. With `KILLED`, it dies after its first commit."""
        (faults,) = self.checkout.glob("tests/**/startup/sitecustomize.py")
        programs = self.checkout / ".venv" / "bin"
        command = [programs / "python", programs / "quorumlab", *arguments]
        with tempfile.TemporaryDirectory() as startup:
            Path(startup, "sitecustomize.py").write_text(STARTUP.format(faults=str(faults)))
            environment = os.environ | {
                "PYTHONPATH": startup,
                "QUORUMLAB_FAULT": "commit.after:1:kill" if code == KILLED else "",
                "QUORUMLAB_CHECKPOINT_KEY_FILE": str(ORIGIN / KEY_FILE),
            }
            done = subprocess.run(command, cwd=ORIGIN, env=environment | variables, check=False)
        assert done.returncode == code, command

    def read(self, *names: str) -> dict[str, dict]:
        """Return what the release says about experiments now."""
        script = [self.checkout / ".venv" / "bin" / "python", ARCHIVES.with_name("reading.py")]
        environment = os.environ | {
            "PYTHONPATH": str(self.checkout),
            "QUORUMLAB_CHECKPOINT_KEY_FILE": str(ORIGIN / KEY_FILE),
        }
        with tempfile.NamedTemporaryFile() as file, small_files_left_packed():
            subprocess.run([*script, file.name, *names], cwd=ORIGIN, env=environment, check=True)
            return json.load(file)


@contextmanager
def small_files_left_packed() -> Iterator[None]:
    """Remove what `Results.files` unpacks in the block, or later versions would read those copies."""
    folder = ORIGIN / "workspace" / "run_files"
    before = set(folder.rglob("*"))
    yield
    for path in sorted(set(folder.rglob("*")) - before, reverse=True):
        if path.is_dir():
            path.rmdir()
        else:
            path.unlink()


def write(release: Release, names: list[str], url: str | None = None) -> None:
    ORIGIN.mkdir()
    (ORIGIN / "shop.py").write_text(SHOP)
    if "clinic" in names:
        write_project(MODELS)
    for name in names:
        overrides = (*EXPERIMENTS[name], *COMMON, *ledger_at(url), f"experiment.name={name}")
        release.call("run", *dict.fromkeys(overrides), code=KILLED if "halted" in name else 0)
    with packed(release.commit, url) as expected:
        expected.update({name: runs_of(release, name) for name in names})


def write_used(release: Release, url: str | None = None) -> None:
    ORIGIN.mkdir()
    write_project(FILES)
    ended = {name: [] for name in LAST_COMMANDS}
    for command in HISTORY:
        arguments = dict.fromkeys((*command.arguments, *ledger_at(url)))
        release.call(*arguments, code=command.code, RATE=command.rate)
        ended[command.name].append(release.read(command.name)[command.name])
    with packed(f"{release.commit}-used", url) as expected:
        expected.update(ended=ended, last=release.read(*ended))
        for name in INTERRUPTED:
            release.call("resume", name)
        expected.update(resumed=release.read(*INTERRUPTED))
        if not url:
            release.call("archive", *ARCHIVED, "study.zip")
            shutil.copyfile(ORIGIN / "study.zip", ARCHIVES / f"{release.commit}-study.zip")


def write_results(release: Release) -> None:
    ORIGIN.mkdir()
    write_project(results_project.MODELS)
    for command in results_project.COMMANDS:
        release.call(*command.arguments, code=command.code)
    with packed(f"{release.commit}-results", None) as expected:
        delivered = (file for pattern in results_project.DELIVERED for file in ORIGIN.glob(pattern))
        expected["delivered"] = {str(f.relative_to(ORIGIN)): f.read_text() for f in delivered}
        expected["stored"] = release.read(json.dumps(results_project.QUERIES))
        finished = [command.name for command in results_project.COMMANDS if command.code == 0]
        release.call("archive", *finished, "study.zip")
        shutil.copyfile(ORIGIN / "study.zip", ARCHIVES / f"{release.commit}-results.zip")
        release.call("resume", *results_project.RESUMED)
        expected["resumed"] = release.read(json.dumps(results_project.RESUMED))


def write_prefect(release: Release) -> None:
    """Pack the database that the release's Prefect server leaves after one experiment."""
    ORIGIN.mkdir()
    write_project({"shop.py": SHOP})
    release.call("up")
    try:
        release.call("run", *OWN, "executor=inline", "output.plots=false", "experiment.name=shop")
    finally:
        release.call("down")
    with (
        tempfile.TemporaryDirectory() as kept,
        closing(sqlite3.connect(ORIGIN / "workspace" / "prefect.db")) as database,
    ):
        database.execute("VACUUM INTO ?", [f"{kept}/prefect.db"])
        pack(Path(kept), ARCHIVES / f"{release.commit}-prefect.tar.xz")
    shutil.rmtree(ORIGIN)


def write_project(files: dict[str, str]) -> None:
    for file, text in files.items():
        (ORIGIN / file).write_text(text)
    (ORIGIN / KEY_FILE).parent.mkdir()
    (ORIGIN / KEY_FILE).write_text("0123456789abcdef" * 4)
    (ORIGIN / KEY_FILE).chmod(0o600)


def ledger_at(url: str | None) -> tuple[str, ...]:
    return ("ledger=postgresql", f"ledger.url={url}", "tracking=off") if url else ()


@contextmanager
def packed(name: str, url: str | None) -> Iterator[dict]:
    """Pack the project as it is now, with the expected values that the block adds, and delete it."""
    with tempfile.TemporaryDirectory() as temporary:
        kept, expected = Path(temporary) / "kept", {}
        shutil.copytree(ORIGIN, kept, ignore=shutil.ignore_patterns(*LEFT_OUT))
        if url:
            dump = ["pg_dump", "--inserts", "--no-owner", "--file", kept / "ledger.sql", url]
            subprocess.run(dump, check=True)
        yield expected
        (kept / "expected.json").write_text(json.dumps(expected))
        pack(kept, ARCHIVES / f"{name}-{'postgresql' if url else 'sqlite'}.tar.xz")
    shutil.rmtree(ORIGIN)


def runs_of(release: Release, name: str) -> list[dict]:
    if "halted" in name:
        release.call("resume", name)
    summary = ORIGIN / "workspace" / "experiments" / name / "summary.json"
    return json.loads(summary.read_text())["runs"]


def pack(folder: Path, target: Path) -> None:
    """Write an archive that does not name this machine's kernel or folders."""
    for database in folder.rglob("*.db"):
        with closing(sqlite3.connect(database)) as connection:
            if database.name == "mlflow.db":
                connection.executescript(
                    "UPDATE experiments SET artifact_location = 'mlruns/0' WHERE experiment_id = 0"
                )
            connection.execute("VACUUM")
    kernel, python = platform.release().encode(), f"{sys.base_prefix}/lib/".encode()
    with tarfile.open(target, "w:xz") as archive:
        for path in sorted(filter(Path.is_file, folder.rglob("*"))):
            content = path.read_bytes().replace(kernel, b"0" * len(kernel))
            path.write_bytes(content.replace(python, b"/" + b"0" * (len(python) - 2) + b"/"))
            archive.add(path, path.relative_to(folder))


def main(commit: str, checkout: str, only: str = "all") -> None:
    LINK.symlink_to(Path(checkout).absolute())
    try:
        {"all": write_all, "results": write_results}[only](Release(commit, LINK))
    finally:
        LINK.unlink()


def write_all(release: Release) -> None:
    write(release, ["sweep", "halted", *SPECIAL.get(release.commit, ())])
    with postgres_server(find_programs()) as server:
        write(release, ["sweep", "halted"], server.create().replace("+psycopg", ""))
        if release.commit not in SPECIAL:
            write_used(release)
            write_used(release, server.create().replace("+psycopg", ""))
    if release.commit not in WITHOUT_PREFECT:
        write_prefect(release)
    if release.commit not in WITHOUT_RESULTS:
        write_results(release)


if __name__ == "__main__":
    main(*sys.argv[1:])
