"""Notice where the private copy makes a run behave otherwise than by hand."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.system.machine import shell
from quorumlab.sim_core.system.machine.paths import relative_name
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.text.messages import listed
from quorumlab.sim_core.versions.private_copy.checkout import Checkout
from quorumlab.sim_core.versions.private_copy.manifest import Opened


def expect_no_missed_outputs(checkout: Checkout, opened: Opened, inputs: Iterable[str]) -> None:
    """Check that a run has not looked for an earlier output, and gone on without it.

    Raises:
        ModelFailed: it has.
    """
    replaced = (checkout.root / name for name, was in checkout.version.outputs.items() if was)
    unlisted = {
        path for path in replaced if str(path.parent) in opened.listed and not path.exists()
    }
    names = [
        relative_name(path, checkout.cwd)
        for path in sorted(opened.absent | unlisted)
        if relative_name(path, checkout.root) in checkout.version.outputs
        and checkout.original(path).is_file()
    ]
    if names:
        raise ModelFailed(
            f"the model did not find {listed(names)}, because runs do not see what earlier runs "
            f"wrote. To read it, set {as_override('inputs', [*inputs, *names])}"
        )


def as_override(key: str, names: Iterable[str]) -> str:
    """Return an override with a list of paths, as it is typed in a shell."""
    plain = str.maketrans("", "", "./_-")
    items = (name if name.translate(plain).isalnum() else f'"{name}"' for name in names)
    return shell.quote(f"{key}=[{','.join(dict.fromkeys(items))}]")


def own_tracking(written: Iterable[Path]) -> Iterator[Doubt]:
    """Yield a note if a run has written to the places where MLflow logs by default.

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
