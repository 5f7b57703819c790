"""Notice where a run's files conflict with those of other runs."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path

from quorumlab.sim_core.hashing import content_hash
from quorumlab.sim_core.system.folders.user_folders import private_folder
from quorumlab.sim_core.system.machine.paths import relative_name
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.versions.checkout import Checkout
from quorumlab.sim_core.versions.manifest import Opened, is_ignored


def missed_outputs(checkout: Checkout, opened: Opened) -> Iterator[Doubt]:
    """Yield a warning for each earlier output that a run looked for, and went on without."""
    replaced = (checkout.root / name for name, was in checkout.version.outputs.items() if was)
    unlisted = {
        path for path in replaced if str(path.parent) in opened.listed and not path.exists()
    }
    for path in sorted(opened.absent | unlisted):
        is_hidden = relative_name(path, checkout.root) in checkout.version.outputs
        if is_hidden and checkout.original(path).is_file():
            name = relative_name(path, checkout.cwd)
            yield Doubt(
                "output-not-seen",
                "The model did not find {subject}, because runs do not see what earlier runs wrote",
                (name,),
                f"To read it, set inputs=[{name}]",
            )


def collisions(checkout: Checkout, opened: Opened, began_ns: int) -> Iterator[Doubt]:
    """Yield a warning for each shared file whose last writer ended while this run was running."""
    for path in sorted(map(Path, opened.written.keys() - opened.appended.keys())):
        is_shared = path.is_file() and not checkout.is_private(path)
        # A cache is meant to be shared. Other ignored files may hold results.
        is_cache = ".cache" in path.parts and is_ignored(checkout.version, str(path))
        if is_shared and not is_cache:
            last_end = _mark(str(path.resolve()))
            try:
                last_end.touch(exist_ok=False)
            except FileExistsError:
                if last_end.stat().st_mtime_ns > began_ns:
                    yield Doubt(
                        "written-at-once",
                        "Runs wrote {subject} at the same time",
                        (str(checkout.original(path)),),
                        "If they read it too, their results are mixed up: give each run's file "
                        "its own name, or run again with executor=inline fresh=true",
                    )
                last_end.touch()


def _mark(*key: str) -> Path:
    """Return the place of an empty file whose time tells other processes when a writer has ended."""
    folder = private_folder() / "written"
    folder.mkdir(exist_ok=True)
    return folder / content_hash(list(key))


def own_tracking(written: Iterable[Path]) -> Iterator[Doubt]:
    """Yield a warning if a run has written to the places where MLflow logs by default.

    The model is not redirected to the workspace's database. MLflow has no public setting for a client's
    artifact folder, and trials and dry runs would write into the user's database.
    """
    if any(path.name == "mlflow.db" or "mlruns" in path.parts for path in written):
        yield Doubt(
            "own-tracking",
            "The model logs to MLflow in its private copy of the project, so MLflow will not show all runs",
            advice="Start a server, for example with quorumlab up, and give its address to "
            "mlflow.set_tracking_uri() in the model",
        )
