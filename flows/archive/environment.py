"""The libraries of an archived study: write them down, install them, and run with other ones.

A version records the libraries that the model imported. `requirements_of` pins those as they were
recorded, and pins the packages that they need as they are installed today, since nothing recorded them.
`install` builds `.venv` from that list. The list comes from a stranger, so `pins_in` accepts only
`NAME==VERSION`, and no address or option of pip.

Other commands refuse to run a stored version with other libraries. The question of `reproduce` is
whether other libraries matter, so `with_todays_libraries` stores a copy of the version that names the
reviewer's libraries, and returns the differences for the answer.
"""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache
from importlib.metadata import version as installed_version
from pathlib import Path
from typing import NamedTuple

from packaging.requirements import InvalidRequirement, Requirement
from packaging.utils import canonicalize_name

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.text.messages import listed, without_logins
from quorumlab.sim_core.user_models.cluster import RELEASE
from quorumlab.sim_core.user_models.frozen import executable_of
from quorumlab.sim_core.user_models.loaded_model import LoadedModel
from quorumlab.sim_core.user_models.pool import described
from quorumlab.sim_core.user_models.settings import ExternalSettings
from quorumlab.sim_core.versions.store import VersionStore, hold, version_of
from quorumlab.sim_core.versions.version import Version, library_differences
from quorumlab.tasks.history.growth import DECISIVE_PACKAGES

PYTHON = ".venv/bin/python"
PIN = re.compile(r"[A-Za-z0-9][\w.-]*==[\w.!+]+")
LIST_PACKAGES = """
import json, platform
from importlib import metadata
print(json.dumps([platform.python_version(), {
    package.metadata["Name"]: [
        package.version,
        package.read_text("direct_url.json") is None or (package.read_text("INSTALLER") or "").strip() == "conda",
        package.requires or [],
        sorted({file.parts[0].partition(".")[0] for file in package.files or ()}),
    ]
    for package in metadata.distributions() if package.metadata["Name"]
}]))
"""
"""Prints the fields of each `_Package`. It runs in the model's Python, which may be old."""
UNPINNED = "not from a package index; install it yourself"


class _Package(NamedTuple):
    version: str
    is_release: bool
    requires: Sequence[str]
    modules: Sequence[str]


def requirements_of(experiments: Sequence[Experiment], workspace: Path) -> tuple[str, str | None]:
    """Return the text of a `requirements.txt` for the models, and the version of their Python.

    Where experiments recorded different versions of a library, that of the first experiment counts.
    """
    lines: dict[str, str] = {}
    todays: dict[str, str] = {}
    python = None
    asked = dict[str, Mapping[str, Mapping[str, str | None]]]()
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
    head = "# The libraries that the model imports, and those that they need"
    if python:
        head += f", in Python {python}"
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


def unpinned_in(requirements: str) -> Iterator[str]:
    """Yield a warning if the text of `requirements_of` lacks a library."""
    if names := re.findall(rf"(?m)^# (\S+): {UNPINNED}", requirements):
        yield (
            f"`reproduce --install` cannot install {listed(names)}, because it is not from a package "
            "index. Tell the reviewer where to get it"
        )


def _packages_of(python: str) -> Mapping[str, Mapping[str, str | None]]:
    """Return the packages behind each module, with those that they need. Only a release has a version."""
    try:
        version, listing = json.loads(_run(python, "-I", "-c", LIST_PACKAGES).stdout)
    except (OSError, ValueError):  # that Python is gone, so only the recorded versions are pinned
        return {}
    every = {str(canonicalize_name(name)): _Package(*fields) for name, fields in listing.items()}
    markers = {"python_full_version": version, "python_version": ".".join(version.split(".")[:2])}

    @cache
    def needs(name: str, extra: str) -> list[tuple[str, str]]:
        lines = every[name].requires if every[name].is_release else ()
        return [
            (needed, part)
            for each in filter(None, map(_requirement, lines))
            if each.marker is None or each.marker.evaluate(markers | {"extra": extra})
            if (needed := str(canonicalize_name(each.name))) in every
            for part in ("", *each.extras)
        ]

    found: dict[str, dict[str, str | None]] = {}
    for name, package in every.items():
        wanted = [(name, "")]
        for each in wanted:  # the list grows in the loop, until it has all indirect needs
            wanted += [more for more in dict.fromkeys(needs(*each)) if more not in wanted]
        own = {n: every[n].version if every[n].is_release else None for n, _ in wanted}
        for module in package.modules:
            found.setdefault(module, {}).update(own)
    return found


def _requirement(line: str) -> Requirement | None:
    """Parse a requirement. Of one in an obsolete form, such as `pytz>dev`, only the name counts."""
    try:
        return Requirement(line)
    except InvalidRequirement:
        name = re.match(r"[A-Za-z0-9]([\w.-]*[A-Za-z0-9])?", line)
        return Requirement(name[0]) if name and ";" not in line else None


def _pins(module: str, recorded: str, packages: Mapping[str, str | None]) -> dict[str, str]:
    if module == "python":
        return {}
    if RELEASE.fullmatch(recorded):
        return {re.sub(r"[-_.]+", "-", module).lower(): f"{module}=={recorded}"}
    if packages and all(packages.values()):
        return {}
    return {module.lower(): f"# {module}: {UNPINNED}"}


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
    if pins:
        pip = [sys.executable, "-I", "-m", "pip", "--python", interpreter]
        commands.append([*pip, "install", "--quiet", *pins])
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
    loaded = LoadedModel(settings, Version(**stored.model_dump() | {"libraries": {}}), store)
    try:
        found = described(loaded)["libraries"] | executable_of(settings)
    finally:
        loaded.close()
    today = {name: found.get(name, "none") for name in stored.libraries}
    if not (changes := library_differences(stored.libraries, today)):
        return settings.frozen, []
    version = Version(**stored.model_dump() | {"libraries": found})
    hold(version, {})
    store.save(version.id)
    return version.id, changes


def own_differences(experiment: Experiment) -> list[str]:
    """Return how the packages that a built-in or plug-in model runs with differ from the recorded ones."""
    then = experiment.environment.get("packages", {})
    names = [name for name in DECISIVE_PACKAGES if name in then]
    return library_differences(
        {n: then[n] for n in names}, {n: installed_version(n) for n in names}
    )
