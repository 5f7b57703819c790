"""The libraries of a study: write them down, install them, and run with others."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from importlib.metadata import version as installed_version
from pathlib import Path

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.models.external.cluster import RELEASE
from quorumlab.sim_core.models.external.frozen import executable_of
from quorumlab.sim_core.models.external.pool import Host, described
from quorumlab.sim_core.models.external.settings import ExternalSettings
from quorumlab.sim_core.text.messages import without_logins
from quorumlab.sim_core.versions.store import VersionStore, hold, version_of
from quorumlab.sim_core.versions.version import Version, library_differences
from quorumlab.tasks.history.growth import DECISIVE_PACKAGES

PYTHON = ".venv/bin/python"
PIN = re.compile(r"[A-Za-z0-9][\w.-]*==[\w.!+]+")
LIST_PACKAGES = """
import json, re
from importlib import metadata
plain = lambda name: re.sub("[-_.]+", "-", name).lower()
every = {plain(package.metadata["Name"]): package for package in metadata.distributions()}
found = {}
for name, package in every.items():
    names, own = [name], {}
    for each in names:
        is_release = every[each].read_text("direct_url.json") is None
        own[each] = every[each].version if is_release else None
        needed = [line for line in every[each].requires or () if "extra" not in line and is_release]
        names += sorted({plain(re.match("[^ ;<>=!~([]+", line)[0]) for line in needed} & set(every) - set(names))
    for top in {file.parts[0].partition(".")[0] for file in package.files or ()}:
        found.setdefault(top, {}).update(own)
print(json.dumps(found))
"""
"""Prints the packages behind each module, with those that they need. It runs in the model's Python, which may be old."""


def requirements_of(experiments: Sequence[Experiment], workspace: Path) -> tuple[str, str | None]:
    """Return the text of a `requirements.txt` for the models, and their Python. The first experiment wins."""
    lines: dict[str, str] = {}
    todays: dict[str, str] = {}
    python, asked = None, dict[str, Mapping[str, Mapping[str, str | None]]]()
    for experiment in experiments:
        if (version := version_of(workspace, experiment.first_point)) is None:
            used = experiment.environment.get("packages", {})
            pins = [f"{name}=={used[name]}" for name in DECISIVE_PACKAGES if name in used]
            lines.setdefault(
                experiment.config["model"], f"# {experiment.config['model']}: {' '.join(pins)}"
            )
            continue
        python = python or version.libraries.get("python")
        interpreter = experiment.first_point["python"] or sys.executable
        if interpreter not in asked:
            asked[interpreter] = _packages_of(str(version.start / interpreter))
        for module, recorded in version.libraries.items():
            packages = asked[interpreter].get(module, {})
            lines = _pins(module, recorded, packages) | lines
            todays |= {
                name: f"{name}=={today}  # as installed when archived"
                for name, today in packages.items()
                if today
            }
    lines = todays | lines
    head = f"# The libraries that the model imports, and those that they need{f', in Python {python}' if python else ''}"
    return "\n".join([head, *sorted(lines.values(), key=str.lower), ""]), python


def conflicts_among(experiments: Sequence[Experiment], workspace: Path) -> Iterator[str]:
    """Yield where experiments ran with other versions of a library than `requirements_of` pins."""
    pinned: dict[str, str] = {}
    for experiment in experiments:
        version = version_of(workspace, experiment.first_point)
        own = version.libraries if version else {}
        pinned = own | pinned
        if changes := library_differences(own, {name: pinned[name] for name in own}):
            yield (
                f"{experiment.name} ran with other libraries than later experiments ({', '.join(changes)}). "
                "An archive has one environment, so its runs may be called different. Archive it by itself"
            )


def _run(*command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603


def _packages_of(python: str) -> Mapping[str, Mapping[str, str | None]]:
    try:
        return dict(json.loads(_run(python, "-I", "-c", LIST_PACKAGES).stdout))
    except (OSError, ValueError):  # it is gone, and the recorded versions remain
        return {}


def _pins(module: str, recorded: str, packages: Mapping[str, str | None]) -> dict[str, str]:
    if module == "python":
        return {}
    if RELEASE.fullmatch(recorded):
        return {re.sub(r"[-_.]+", "-", module).lower(): f"{module}=={recorded}"}
    if packages and all(packages.values()):
        return {}
    return {module.lower(): f"# {module}: not from a package index; install it yourself"}


def install(
    folder: Path, requirements: Path, python: str | None, say: Callable[[str], None]
) -> None:
    """Make an environment in a project, with the pinned libraries.

    Raises:
        UserError: a line is no pin, or the installation fails.
    """
    pins = pins_in(requirements)
    own = "{}.{}".format(*sys.version_info)
    found = shutil.which(f"python{python}") if python != own else None
    if found is None or _run(found, "-V").returncode:  # a version manager may only know of it
        found = sys.executable
    if python not in (None, own) and found == sys.executable:
        say(f"Python {python} is not on the PATH, so the environment gets Python {own}")
    say(f"installing {', '.join(pins) or 'no libraries'} in {folder / '.venv'}")
    interpreter = str(folder / PYTHON)
    commands = [[found, "-I", "-m", "venv", "--without-pip", str(folder / ".venv")]]
    commands += [
        [sys.executable, "-I", "-m", "pip", "--python", interpreter, "install", "--quiet", *pins]
    ] * bool(pins)
    for command in commands:
        done = _run(*command)
        if done.returncode:
            raise UserError(
                f"the environment cannot be built:\n{without_logins(done.stderr[-1_500:])}\n"
                "Build one yourself, and name it with --python"
            )


def pins_in(requirements: Path) -> list[str]:
    """Return the packages of an archive. Its file may not name addresses, folders or options.

    Raises:
        UserError: a line is something else.
    """
    lines = requirements.read_text("utf-8", "replace").splitlines() if requirements.exists() else []
    pins = [pin for line in lines if (pin := line.partition("#")[0].strip())]
    if other := next((pin for pin in pins if not PIN.fullmatch(pin)), None):
        raise UserError(
            f"{requirements} has {other!r}, which is not NAME==VERSION. Check the archive"
        )
    return pins


def with_todays_libraries(settings: ExternalSettings) -> tuple[str, list[str]]:
    """Return the id of a model's version with the libraries that are here, and how these differ.

    Raises:
        UserError: the model cannot be loaded.
    """
    store = VersionStore(settings.workspace)
    stored = store.version(settings.frozen)
    host = Host(settings, Version(**stored.model_dump() | {"libraries": {}}), store)
    try:
        found = described(host)["libraries"] | executable_of(settings)
    finally:
        host.close()
    today = {name: found.get(name, "none") for name in stored.libraries}
    if not (changes := library_differences(stored.libraries, today)):
        return settings.frozen, []
    hold(version := Version(**stored.model_dump() | {"libraries": found}), {})
    store.save(version.id)
    return version.id, changes


def own_differences(experiment: Experiment) -> list[str]:
    """Return how the packages that a built-in or plug-in model runs with differ from the recorded ones."""
    then = experiment.environment.get("packages", {})
    names = [name for name in DECISIVE_PACKAGES if name in then]
    return library_differences(
        {n: then[n] for n in names}, {n: installed_version(n) for n in names}
    )
