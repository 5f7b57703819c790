"""Let a release write the workspaces that later versions must open.

    python -m tests.integration.releases.write_workspaces COMMIT CHECKOUT

CHECKOUT is a checkout of the release after `make setup`. An archive has `workspace/`, a user's model,
`ledger.sql` for PostgreSQL, and `expected.json`: the runs of each experiment as the release reported them,
those of interrupted ones after it had resumed them.
"""

from __future__ import annotations

import json
import os
import platform
import shutil
import signal
import sqlite3
import subprocess
import sys
import tarfile
import tempfile
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from tests.postgres import find_programs, postgres_server

ARCHIVES = Path(__file__).with_name("workspaces")
ORIGIN = Path("/tmp/quorumlab-release")
"""Where they are written. The workspaces remember it, so tests open them as moved ones."""
COMMON = ("executor=inline", "orchestrator=none", "output.plots=false", "experiment.replicates=2")
NETWORK = ("-m", "adversary=none,poisoner", "simulation.nodes=6", "simulation.steps=24")
HALTED = ("experiment.seed=2", "checkpoint.every=8", "ledger.segments_at_once=1", "tracking=off")
OWN = ("-m", "--model", "shop.py:simulate", "parameters.speed=1,2")
OLD_KEYS = ("detector.robust=true", "cost.missed=2", "cost.blocked=1", "checkpoint.keep=3")
EXPERIMENTS = {
    "sweep": NETWORK,
    "halted": (*NETWORK, *HALTED),
    "tuned": (*NETWORK, *OLD_KEYS, "ledger.detail=all", "tracking=off"),
    "shop": OWN,
    "shop-halted": (*OWN, *HALTED),
}
SHOP = """import random


def simulate(seed, speed=1):
    return {"wait": random.Random(seed).expovariate(speed)}
"""


@dataclass(frozen=True)
class Release:
    commit: str
    checkout: Path

    def call(self, *arguments: str, is_killed: bool = False) -> None:
        environment = dict(os.environ, PYTHONPATH=str(self.checkout / "tests" / "startup"))
        # Always set, because the modules that it loads enter the hash of a user's model.
        environment["QUORUMLAB_FAULT"] = f"commit.after:{1 if is_killed else 10**6}:kill"
        command = [self.checkout / ".venv" / "bin" / "quorumlab", *arguments]
        done = subprocess.run(command, cwd=ORIGIN, env=environment, check=False)
        assert done.returncode == (-signal.SIGKILL if is_killed else 0), command


def write(release: Release, names: list[str], url: str | None = None) -> None:
    ledger = ("ledger=postgresql", f"ledger.url={url}", "tracking=off") if url else ()
    ORIGIN.mkdir()
    (ORIGIN / "shop.py").write_text(SHOP)
    for name in names:
        overrides = dict.fromkeys((*EXPERIMENTS[name], *COMMON, *ledger, f"experiment.name={name}"))
        release.call("run", *overrides, is_killed="halted" in name)
    with tempfile.TemporaryDirectory() as temporary:
        kept = Path(temporary) / "kept"
        shutil.copytree(ORIGIN, kept, ignore=shutil.ignore_patterns("logs", "__pycache__"))
        if url:
            dump = ["pg_dump", "--inserts", "--no-owner", "--file", kept / "ledger.sql", url]
            subprocess.run(dump, check=True)
        (kept / "expected.json").write_text(json.dumps({n: runs_of(release, n) for n in names}))
        pack(kept, ARCHIVES / f"{release.commit}-{'postgresql' if url else 'sqlite'}.tar.xz")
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
    kernel = platform.release().encode()
    with tarfile.open(target, "w:xz") as archive:
        for path in sorted(filter(Path.is_file, folder.rglob("*"))):
            path.write_bytes(path.read_bytes().replace(kernel, b"0" * len(kernel)))
            archive.add(path, path.relative_to(folder))


def main(commit: str, checkout: str) -> None:
    release = Release(commit, Path(checkout).absolute())
    special = ["tuned"] if commit == "ab4ed16" else ["shop", "shop-halted"]
    write(release, ["sweep", "halted", *special])
    with postgres_server(find_programs()) as server:
        write(release, ["sweep", "halted"], server.create().replace("+psycopg", ""))


if __name__ == "__main__":
    main(*sys.argv[1:])
