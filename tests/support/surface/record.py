"""Record the names that the manual shows, which users' programs can rely on. At a release, run:

    .venv/bin/python tests/support/surface/record.py > tests/support/surface/names.yaml

The tests describe today's code with the same functions, and look for each recorded name.
"""

import inspect
import json
import pkgutil
import re
import runpy
import subprocess
import sys
import tempfile
from pathlib import Path

import pyarrow.parquet
import typer.main
import yaml

EXPERIMENT = (
    "experiment.name=surface",
    "experiment.replicates=3",
    "simulation.nodes=10",
    "simulation.steps=30",
    "adversary=none,poisoner",
    "executor=inline",
    "orchestrator=none",
    "tracking=off",
    "output.plots=false",
)
PROGRAM = Path(sys.executable).with_name("quorumlab")
HEADING = "# Written by record.py. Remove a name only with an upgrade step in the changelog."
OURS = r"quorumlab\b[\w.]*"
NOT_FIELDS = re.compile(r"(operations|issues|packages|versions|files|settings|config|\]\.point)$")
"""Mappings whose keys are data."""


def commands():
    """Return the flags and the numbered arguments of each command."""
    app = sys.modules[runpy.run_path(str(PROGRAM))["main"].__module__].application()

    def walk(command, name):
        options = [p for p in command.params if p.param_type_name == "option"]
        arguments = [f"argument {n + 1}" for n in range(len(command.params) - len(options))]
        yield name, [*arguments, *(flag for p in options for flag in (*p.opts, *p.secondary_opts))]
        for word, below in getattr(command, "commands", {}).items():
            yield from walk(below, f"{name} {word}")

    return dict(walk(typer.main.get_command(app), "quorumlab"))


def overrides(root):
    """Return an override of each key with its default: for the base and for each choice of a group."""

    def walk(values, prefix):
        for key, value in values.items():
            if isinstance(value, dict) and value:
                yield from walk(value, f"{prefix}{key}.")
            elif key not in ("defaults", "kind", "model", "workspace", "points"):
                yield re.sub(r'"(\w+)":', r"\1:", f"{prefix}{key}={json.dumps(value)}")

    found = {"": list(walk(yaml.safe_load((root / "conf/config.yaml").read_text()), ""))}
    for file in sorted(root.glob("conf/*/*.yaml")):
        group, values = file.parent.name, yaml.safe_load(file.read_text())
        keys = walk(values, "" if group == "model" else f"{group}.")
        choice = f"{'+' * (group == 'study')}{group}={file.stem}"
        found[choice] = [] if group in ("study", "profile") else list(keys)
    return found


def manual(root):
    """Return the text of the pages for users of today's product."""
    others = {"contributors", "decisions", "upgrade"}
    pages = [
        page for page in root.glob("docs/**/*.md") if not others & {page.parent.name, page.stem}
    ]
    return "\n".join(page.read_text() for page in (root / "README.md", *pages))


def taught_names(root):
    """Return the Python names that the package exports, and those that the manual uses."""
    text = manual(root)
    names = set(re.findall(rf"^::: ({OURS})", text, re.MULTILINE))
    names |= set(re.findall(rf"`({OURS}\.[A-Z][a-z]\w+)`", text))
    for module, listed in re.findall(rf"^ *from ({OURS}) import (\([^)]*|.*)", text, re.MULTILINE):
        imported = re.findall(r"\w+", re.sub(r" as \w+", "", listed))
        names |= {f"{module}.{name}" for name in imported}
    exported = (*pkgutil.resolve_name("quorumlab").__all__, "__version__")
    return sorted(names | {f"quorumlab.{name}" for name in exported})


def members(name):
    """Return the parameters of a function, the members of a class, or the keys of a registry."""
    value = pkgutil.resolve_name(name)
    if isinstance(value, dict):
        return sorted(value)
    if inspect.ismodule(value):  # of Prefect tasks
        return sorted(member for member, each in vars(value).items() if hasattr(each, "fn"))
    if not inspect.isclass(value):
        return parameters(value) if inspect.isfunction(value) else []
    found = set()
    for base in (base for base in value.__mro__ if re.match(OURS, base.__module__)):
        for member in {*vars(base), *inspect.get_annotations(base)}:
            method = inspect.getattr_static(value, member, None)
            if not member.startswith("_"):
                found.add(member)
            if inspect.isfunction(method) and (member in found or member == "__init__"):
                found |= {f"{member}({each})" for each in parameters(method)}
    return sorted(found)


def parameters(function):
    """Return the names of the parameters, with the position of those that have one."""
    given = [p for p in inspect.signature(function).parameters.values() if p.name != "self"]
    return [
        f"{n}:{p.name}" if p.kind is p.POSITIONAL_OR_KEYWORD else p.name
        for n, p in enumerate(given, 1)
        if not p.name.startswith("_") and p.name not in ("args", "kwargs")
    ]


def deployments(root):
    """Return the parameters of each Prefect deployment."""
    found = {}
    for each in yaml.safe_load((root / "prefect.yaml").read_text())["deployments"]:
        flow = pkgutil.resolve_name(each["entrypoint"].replace(".py:", ":").replace("/", "."))
        found[each["name"]] = list(inspect.signature(flow.fn).parameters)
    return found


def strings(root):
    """Return the routes, dashboard pages, Prometheus metrics and variables that the code names."""
    folders = ("flows", "tasks", "sim_core", "deployments/dashboard")
    text = "\n".join(f.read_text() for name in folders for f in (root / name).rglob("*.py"))
    patterns = {
        "routes": r'["`](/(?:metrics|health|ready))["`]',
        "pages": r'url_path="(\w+)"',
        "metrics": r'"(quorumlab_[a-z_]+)"',
        "variables": r'"(QUORUMLAB_[A-Z_]+)"',
    }
    return {kind: sorted(set(re.findall(pattern, text))) for kind, pattern in patterns.items()}


def result_files(call, folder):
    """Run and export a small experiment; return the fields of each file."""
    workspace = folder / "workspace"
    call("run", "-m", *EXPERIMENT, f"workspace={workspace}")
    call("export", "surface", str(folder / "export"), "--workspace", str(workspace))
    places = {"results": workspace / "experiments/surface", "export": folder / "export"}
    return {
        f"{name}/{file.relative_to(place)}": sorted(set(fields(file)))
        for name, place in places.items()
        for file in sorted(place.rglob("*.*"))
        if file.name != "made.json"
    }


def fields(file):
    def walk(value, path):
        if isinstance(value, list):
            for each in value:
                yield from walk(each, f"{path}[]")
        elif isinstance(value, dict) and not NOT_FIELDS.search(path):
            for key, each in value.items():
                below = f"{path}.{'*' if path.endswith('.metrics') else key}".lstrip(".")
                yield below
                yield from walk(each, below)

    if file.suffix == ".parquet":
        return pyarrow.parquet.read_schema(file).names
    if file.suffix == ".jsonl":  # a sample that closely follows another has no rates
        return [key for line in file.read_text().splitlines() for key in json.loads(line)]
    return walk(json.loads(file.read_text()), "") if file.suffix == ".json" else []


def shown(surface, root):
    """Return the part of `surface` whose words all occur in the manual."""
    words = set(re.findall(r"\w+", manual(root))) | {"__init__", "argument"}
    taught = taught_names(root)

    def is_shown(item):
        name = item.partition("=")[0].removeprefix("quorumlab_")  # of a Prometheus metric
        return words.issuperset(re.findall(r"[A-Za-z_]\w*", name))

    def is_kept(part, name):
        return name in taught if part == "names" else part == "strings" or is_shown(name)

    return {
        part: {
            name: list(filter(is_shown, items))
            for name, items in entries.items()
            if is_kept(part, name)
        }
        for part, entries in surface.items()
    }


def record(root):
    def call(*arguments):
        subprocess.run([PROGRAM, *arguments], check=True, stdout=sys.stderr)

    with tempfile.TemporaryDirectory() as folder:
        return {
            "commands": commands(),
            "overrides": overrides(root),
            "names": {name: members(name) for name in taught_names(root)},
            "deployments": deployments(root),
            "strings": strings(root),
            "files": result_files(call, Path(folder)),
        }


if __name__ == "__main__":
    names = shown(record(Path.cwd()), Path.cwd())
    print(HEADING)
    print(yaml.safe_dump(names, default_flow_style=None, width=120), end="")
