"""Check the overrides that users type, before Hydra parses them.

Configuration is data: it cannot run code or read environment variables, and its size is limited.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import unicodedata
from collections.abc import Iterable
from itertools import accumulate
from pathlib import Path
from typing import Any

from quorumlab.flows.config.metric_overrides import quote_expressions
from quorumlab.flows.config.models import interpreter
from quorumlab.flows.config.names import without_quoted_names
from quorumlab.flows.config.search_path import files_of
from quorumlab.flows.config.title_strings import SETTING as TITLE
from quorumlab.flows.config.title_strings import is_literal_title
from quorumlab.sim_core.built_in.engine.plugins import ENTRY_POINTS, offers
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.model_interface.registry import model_names
from quorumlab.sim_core.model_process.programs import is_script, parts_of
from quorumlab.sim_core.runs.points.formulas import (
    START,
    interpolations,
    with_interpolations,
    with_quoted_formulas,
)
from quorumlab.sim_core.text.decoding import NotUtf8, decoded
from quorumlab.sim_core.text.messages import shown

STARTERS = {".r": "Rscript", ".jl": "julia", ".js": "node", ".sh": "sh", ".m": "octave"}
SBATCH_KEYS = ("executor.sbatch", "executor.array_sbatch")
MAX_CHARACTERS = 20_000
MAX_NESTING = 20
"""Maximum depth of brackets and keys. The schema needs five."""
CONFIG_NAME = re.compile(r"[A-Za-z0-9_-]+(/[A-Za-z0-9_-]+)*")
INTERPOLATION = re.compile(r"\$\\*\{")
"""Matches `${`, even with backslashes after the `$`, because Hydra removes those backslashes."""
ENVIRONMENT = re.compile(r"\$\\*\{\s*(oc\.)?env\s*\\*:")
NUMERIC_NAME = re.compile(r"(\+*(?:experiment\.name|comparison\.baseline)=)(\d[\w.-]*)")
IS_MODEL = re.compile(r"(?m)^(program:|# *@package +_global_)")
"""Distinguishes quorumlab's files in `conf/model` from those of another Hydra application."""
HAS_EFFECT = re.compile(r"hydra\.(mode|sweeper\.params|job\.env_set|job\.env_copy)\b")
"""The `hydra.*` settings that quorumlab supports."""
CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f-\x9f]")
WORKSPACE = re.compile(r"\+*workspace=(['\"]?)(.*)\1", re.DOTALL)
BARE_PATHS = re.compile(
    r"(\+*(?:[\w.]*path|uncertainty\.table|calibrate\.data)=)(?!['\"\[{]|\w+\(.*\)$|.*,\s*['\"])([^\\]+)"
)
"""Matches an override that sets a path without Hydra's quotes, lists, functions or escapes."""


def check_overrides(
    overrides: Iterable[Any], config_name: str = "config"
) -> tuple[list[str], dict[str, Path]]:
    """Check overrides, and separate the workspace from the other overrides.

    The workspace bypasses Hydra, because paths may contain characters that have a meaning in
    Hydra's grammar. If no override sets the workspace, the environment variable QUORUMLAB_WORKSPACE
    is used.

    Returns:
        The checked overrides without the workspace, and a dictionary that has the key `workspace`
            if a workspace was set.

    Raises:
        ConfigurationError: the workspace is not a valid path, `refuse_hostile` refuses an override,
            or `config_name` is not a file in `conf/`.

    >>> check_overrides(["workspace=R&D (new), it's", "simulation.nodes=5"])
    (['simulation.nodes=5'], {'workspace': PosixPath("R&D (new), it's")})
    """
    if len(config_name) > MAX_CHARACTERS or not CONFIG_NAME.fullmatch(config_name):
        raise ConfigurationError(
            f"--config-name {shown(config_name)}: expected the name of a file in conf/ without its extension"
        )
    overrides = list(overrides)
    from quorumlab.flows.config.submitit import LAUNCHER

    if LAUNCHER in overrides:
        from quorumlab.flows.config.submitit import LAUNCHER, instead_of_submitit

        raise ConfigurationError(instead_of_submitit(overrides), key=LAUNCHER)
    others: list[str] = []
    field: dict[str, Path] = {}
    from_environment = os.environ.get("QUORUMLAB_WORKSPACE")
    for override in [
        *([f"workspace={from_environment}"] if from_environment else []),
        *overrides,
    ]:  # last wins
        match = WORKSPACE.fullmatch(str(override))
        if match is None:
            others.append(quote_title(override) if isinstance(override, str) else override)
            continue
        path = match[2]
        if "${" in path:  # Hydra resolves it
            others.append(f"workspace={quoted(path)}")
            field.clear()
            continue
        if len(path) > MAX_CHARACTERS or CONTROL.search(path) or INTERPOLATION.search(path):
            reason = "expected a path without control characters and variables"
            raise ConfigurationError(f"{shown(override)}: {reason}")
        field["workspace"] = Path(path)
    refuse_hostile(others)
    others = [
        f"{name[1]}'{name[2]}'" if (name := NUMERIC_NAME.fullmatch(word)) else word
        for word in others
    ]
    return [quote_expressions(for_hydra(quote_options(override))) for override in others], field


def for_hydra(override: str) -> str:
    """Rewrite the quotes in an override so that Hydra can parse it.

    The override may come from a command, a point or a sweep.
    """
    return quote_paths(quote_formulas(without_quoted_names(override)))


def quote_formulas(override: str) -> str:
    """Let users type a formula without the quotes that Hydra and OmegaConf each need.

    The outer quotes are double quotes, because OmegaConf also parses the override and does not
    support escaped quotes.

    >>> print(quote_formulas("parameters.b=${calc:sqrt(${parameters.a})},1"))
    parameters.b="${calc:'sqrt(${parameters.a})'}",1
    """
    key, equals, value = override.partition("=")
    if not START.search(value) or "\\" in value:
        return override
    hidden = iter(interpolations(value))
    masked = with_interpolations(value, lambda _: "\0")

    def with_quotes(item: re.Match[str]) -> str:
        text = re.sub("\0", lambda _: next(hidden), item[0].strip("'\""))
        return '"{}"'.format(with_quoted_formulas(text).replace('"', "'"))

    # If an item of a sweep, a list or a dictionary contains a formula, the whole item is quoted,
    # including any text around the formula.
    items = r"""'[^'"]*'|"[^'"]*"|[\w./-]*(?:\0[\w./-]*)+"""
    return key + equals + re.sub(items, lambda x: with_quotes(x) if "\0" in x[0] else x[0], masked)


def quote_title(override: str) -> str:
    r"""Quote a title, so that users can write it as in a study's file (`title_strings.py`).

    >>> print(quote_title(r"titles.rate=Rate ${\beta}$, per day"))
    titles.rate='Rate \${\beta}$, per day'
    """
    found = TITLE.fullmatch(override)
    if found is None:
        return override
    key, value = found.groups()
    is_quoted = len(value) > 1 and value[0] == value[-1] and value[0] in "'\""
    return f"{key}=" + re.sub(r"(?<!\\)\$\{", r"\\${", value if is_quoted else quoted(value))


def quote_options(override: str) -> str:
    """Quote `sbatch` options, so that users can write them as they would for `sbatch` itself.

    >>> print(quote_options("executor.sbatch=--nodelist=a,b -c 4"))
    executor.sbatch='--nodelist=a,b -c 4'
    """
    key, _, value = override.partition("=")
    is_bare = key.lstrip("+") in SBATCH_KEYS and value.lstrip().startswith("-")
    return f"{key}={quoted(value)}" if is_bare else override


def quote_paths(override: str) -> str:
    """Quote the paths that Hydra would misread. Commas still separate the values of a sweep.

    >>> print(quote_paths("traffic.path=year=2019/a.csv,b.csv"))
    traffic.path='year=2019/a.csv',b.csv
    """
    if (match := BARE_PATHS.fullmatch(override)) is None:
        return override
    paths = map(str.strip, match[2].split(","))
    return match[1] + ",".join(quoted(p) if re.search(r"(?a)[^\w./+-]", p) else p for p in paths)


def quoted(text: str) -> str:
    r"""Return a string in quotes, escaped so that Hydra parses it back to the same string.

    >>> print(quoted("it's"))
    'it\'s'
    """
    escaped = re.sub(r"\\+(?='|\Z)", lambda match: match[0] * 2, text)
    return "'" + escaped.replace("'", "\\'") + "'"


def override_value(value: object) -> str:
    """Return a value in Hydra's grammar. Keys of mappings must be words.

    >>> print(override_value({"a": [1.5, "x,y", None]}))
    {a:[1.5,'x,y',null]}
    """
    if isinstance(value, dict):
        if invalid_keys := [key for key in value if not re.fullmatch(r"[\w-]+", str(key))]:
            raise ConfigurationError(
                f"{shown(invalid_keys[0])}: expected a key of letters and digits"
            )
        return "{" + ",".join(f"{key}:{override_value(part)}" for key, part in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(override_value, value)) + "]"
    if isinstance(value, float):
        return repr(value)
    return quoted(value) if isinstance(value, str) else json.dumps(value)


def choose_model(model: str | None, python: Path | None = None) -> list[str]:
    """Return the overrides that select a model.

    `model` is either an option of the config group `conf/model`, or the user's own program.

    Raises:
        ConfigurationError: the model's file does not exist.
    """
    if model is None or model in choices_of("model"):
        chosen = [] if model is None else [f"model={model}"]
        return [*chosen, f"python={quoted(str(interpreter(python)))}"] if python else chosen
    settings = program_settings(model, python, "--model")
    return ["model=external", *(f"{key}={quoted(value)}" for key, value in settings.items())]


def program_settings(model: str, python: Path | None, source: str) -> dict[str, str]:
    """Return the setting `program`, and `python` if one is given or a virtual environment is active.

    `source` says where the user has named the model, for errors.

    Raises:
        ConfigurationError: the model's file does not exist.
    """
    if not model.strip():
        raise ConfigurationError(f"{source} is empty. Name your model, as in FILE.py:NAME")
    if re.fullmatch(r"\S+\.ipynb:[\w.]+", model):
        raise ConfigurationError(
            f"{source} {model}: a class or function in a notebook cannot be named here. "
            "Pass it in a cell of that notebook: quorumlab.run(model=NAME, parameters={...})"
        )
    parts = parts_of(model)
    is_file = os.path.isfile(model)  # noqa: PTH113 - a command may be too long for a path
    is_command = parts is None and "{" not in model and not (is_file and is_script(model))
    if is_command and shutil.which(shlex.split(model)[0]) is None and not _needs_a_shell(model):
        raise ConfigurationError(
            f"{source} {model}: {_describe_missing_program(model, is_file=is_file)}"
        )
    if parts is not None and parts[0].endswith(".py"):
        path = Path(parts[0]).absolute()
        if not path.is_file():
            raise ConfigurationError(f"{source} {model}: there is no file {path}")
        model = f"{path}:{parts[1]}"
    environment = os.environ.get("VIRTUAL_ENV") or os.environ.get("CONDA_PREFIX")
    if python is None and environment:
        python = Path(environment)
    if python is None:
        return {"program": model}
    return {"program": model, "python": str(interpreter(python))}


def _needs_a_shell(command: str) -> bool:
    """Return whether a command may start with shell syntax, as in `cd src && make`."""
    return (
        any(operator in command for operator in ("&&", ";", "|")) or "=" in shlex.split(command)[0]
    )


def _describe_missing_program(model: str, *, is_file: bool) -> str:
    if is_script(model) and " " not in model:
        return f"there is no file {Path(model).absolute()}"
    if is_file:
        starter = STARTERS.get(Path(model).suffix.lower(), "PROGRAM")
        return (
            "this file cannot be started directly. "
            f"Give the command that runs it: --model '{starter} {model}'"
        )
    return "there is no such program. Name a function or class of a Python file as FILE.py:NAME"


def refuse_hostile(overrides: Iterable[Any], *, source: str = "") -> None:
    """Check overrides from the user, or from the points of a study.

    Args:
        overrides: The overrides to check.
        source: A prefix for the error message that says where the overrides come from.

    Raises:
        ConfigurationError: an override is not a plain string, is too long, or refers to a file
            outside `conf/`.
    """
    for override in overrides:
        if (reason := _objection(override)) is not None:
            raise ConfigurationError(f"{source}{shown(override)}: {reason}")


def _objection(override: Any) -> str | None:
    """Return why an override is refused; None if it is accepted."""
    if not isinstance(override, str):
        return "expected a string KEY=VALUE"
    if len(override) > MAX_CHARACTERS:
        return f"longer than {MAX_CHARACTERS:,} characters. Put the value in a file in conf/"
    if CONTROL.search(override):
        return "expected no control characters"
    if reason := not_data(override):
        return reason
    key, _, value = override.partition("=")
    depths = accumulate((letter in "[{(") - (letter in "]})") for letter in value)
    if max(depths, default=0) > MAX_NESTING or key.count(".") > MAX_NESTING:
        return f"nested more than {MAX_NESTING} deep. Put the value in a file in conf/"
    group = key.lstrip("+~").partition("@")[0].strip()
    if re.match(r"hydra\b", group) and not HAS_EFFECT.match(group):
        return hydra_advice(group)
    if not CONFIG_NAME.fullmatch(group) or not files_of(group) or re.search(r"[({]", value):
        return None
    for name in re.split(r"[\[\], '\"]+", value):
        known = choices_of(group, below=name.rpartition("/")[0])
        if name not in ("", "null", *known, *files_of(group)):
            return f"could not find {name!r} in conf/{group}, which has: {' '.join(known)}"
    return None


def not_data(text: str) -> str | None:
    """Return why a key or value is refused even from a trusted user, or None if it is accepted."""
    if is_literal_title(text):
        return None
    if ENVIRONMENT.search(text):
        is_variable = text.lstrip("+").startswith("hydra.job.")
        advice = "List the variable in hydra.job.env_copy" if is_variable else "Pass KEY=$VARIABLE"
        return f"oc.env is not accepted, since configurations are published. {advice} instead"
    if re.search(r"\b_target_\b", text):
        return "_target_ is not accepted; configuration is data. Name your model in `program`"
    return None


def hydra_advice(key: str) -> str:
    """Return advice on what to use instead of an unsupported `hydra.*` setting."""
    advice = {
        "launcher": "runs are parallel without a launcher: use executor.num_cpus=N on this machine, "
        "executor=ray_cluster on several, and executor=slurm executor.sbatch='OPTIONS' under SLURM",
        "sweeper": "instead of a sweeper, use quorumlab optimise to search, or design=sobol to sample",
        "run": "use workspace=FOLDER and experiment.name=NAME to say where results go",
        "searchpath": "use --config-dir FOLDER",
    }
    advice["sweep"] = advice["run"]
    section = re.split(r"[./]", f"{key}.")[1]
    return advice.get(section, "this setting of Hydra has no effect here. Remove it")


def as_name(text: str) -> str:
    """Convert a string to the characters that are allowed in names and labels.

    >>> as_name("β_0"), as_name("año 2.0")
    ('beta_0', 'ano-2-0')
    """
    letters = (
        unicodedata.name(letter).split()[-1].lower()
        if "GREEK" in unicodedata.name(letter, "")
        else letter
        for letter in unicodedata.normalize("NFKD", text)
        if not unicodedata.combining(letter)
    )
    return re.sub(r"[^A-Za-z0-9_-]+", "-", "".join(letters)).lstrip("-_").rstrip("-") or "x"


def choices_of(group: str, below: str = "") -> list[str]:
    """Return the options of a config group: its plug-ins, and the files in its folder.

    If `below` names a subfolder of the group's folder, the files are taken from that subfolder.
    """
    prefix = f"{below}/" if CONFIG_NAME.fullmatch(below) else ""
    names = [
        prefix + name
        for name, file in files_of(f"{group}/{prefix}").items()
        if group != "model" or _may_be_model(file)
    ]
    installed = (
        model_names() if group == "model" else offers(group) if group in ENTRY_POINTS else ()
    )
    return sorted({*names, *installed})


def _may_be_model(file: Path) -> bool:
    """Return False for a file of the user's own Hydra application."""
    try:
        return bool(IS_MODEL.search(decoded(file.read_bytes())))
    except NotUtf8:  # it is refused when it is chosen
        return True
