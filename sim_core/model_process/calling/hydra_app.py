"""Compose and run a Hydra application through its own command line, as `python app.py OVERRIDES` does."""

from __future__ import annotations

import argparse
import functools
import inspect
import io
import itertools
import json
import os
import re
import sys
from collections.abc import Callable
from contextlib import redirect_stdout, suppress
from typing import Any

from ..protocol import Unusable, Values
from .arguments import EMPTY, converted

PLAIN_STRING = re.compile(r"(?!(true|false|null|inf|nan)\Z)[a-z_][\w./-]*", re.ASCII | re.I)
"""A string that needs no quotes. They would show in `hydra.job.override_dirname`."""


def is_hydra_app(function: Any) -> bool:
    """Return whether a function is decorated with `hydra.main`."""
    return bool(getattr(function, "__globals__", {}).get("__name__") == "hydra.main")


def describe_app(main: Any) -> Values:
    """Return an application's signature. It takes any key, since Hydra checks the overrides."""
    # The first composition loads Hydra's plug-ins and grammar, which the runs then inherit.
    with suppress(sys.modules["hydra.errors"].HydraException):  # `compose_app` reports it
        _composed(main, ["hydra.mode=RUN"])
    return {"takes_any": True, "has_config": bool(_place_of(main)["config_name"])}


def arguments_of(main: Any, config_name: str | None, options: Values, values: Values) -> list[str]:
    """Return an application's command line: the options of its config groups, and then its values.

    The values are sorted, so that a list comes before its items, in whatever order they were stored.
    """
    arguments = [f"--config-name={config_name}"] if config_name else []
    arguments += [_override(group, option) for group, option in options.items()]
    is_open = not (config_name or _place_of(main)["config_name"])
    flat = converted(values, EMPTY)
    for name in sorted(flat, key=lambda name: name.lstrip("+~")):
        sign = "++" if is_open and not name.startswith(("+", "~")) else ""
        arguments.append(_override(sign + name, flat[name]))
    return arguments


def run_app(main: Any, arguments: list[str]) -> Any:
    """Run an application, and return what its function returns."""
    # Hydra would compose the configuration twice, the first time only to learn the mode.
    mode = sys.modules["hydra.types"].RunMode.RUN
    sys.modules["hydra._internal.hydra"].Hydra.get_mode = lambda *_, **__: mode
    return _launch(main, main.__wrapped__, [*arguments, "hydra.mode=RUN"])[0]


def compose_app(main: Any, config_name: str | None, parameters: Values) -> Values:
    """Compose an application's configuration without running it.

    Returns:
        `groups`: the parameters that choose options, each with the `+` that Hydra needs.
        `signature`: the keys of the configuration, from which the seeds are guessed.
        `scalars`: its strings, numbers and booleans, which show the types of the keys.
        `sweep`: the application's own `hydra.sweeper.params`.

    Raises:
        Unusable: Hydra refuses the overrides.
    """
    flat = dict(parameters)
    try:
        given = {name: flat.pop(name) for name in _groups_among(main, config_name, flat)}
        options = _with_signs(main, config_name, given)
        config = _composed(main, arguments_of(main, config_name, options, flat))
    except sys.modules["hydra.errors"].HydraException as error:
        reason = str(error).partition("Config search path")[0].strip()
        cause = str(error.__cause__ or "").partition("\n")[0]
        reason = re.sub(r"(To append to your config use )\+", r"\1parameters.+", reason)
        raise Unusable("\n".join(filter(None, [reason, cause]))) from None
    settings = config.pop("hydra")
    _check_packages(options.keys() - given.keys(), settings["runtime"]["choices"])
    sweep = settings["sweeper"].get("params") or {}
    found = {"groups": list(options), "signature": _signature(config), "sweep": sweep}
    return found | {"scalars": _scalars(config)}


def _scalars(value: Any) -> Any:
    """Return a configuration with None for each value that shows no type or is no JSON."""
    if isinstance(value, dict):
        return {str(key): _scalars(part) for key, part in value.items()}
    if isinstance(value, list):
        return [_scalars(item) for item in value]
    if isinstance(value, str):
        return None if value == "???" or "${" in value else value
    return type(value)() if isinstance(value, (bool, int, float)) else None


def _groups_among(main: Any, config_name: str | None, values: Values) -> list[str]:
    """Return the names that are config groups, in their order.

    Only Hydra knows the application's search path. It refuses `++` for a group, before it reads a file.
    """
    candidates = {
        name: _override(f"++{name.lstrip('+~')}", "option")
        for name in values
        if "." not in name.partition("@")[0]
    }
    others = dict(candidates)
    while others:
        try:
            _composed(main, [*arguments_of(main, config_name, {}, {}), *others.values()])
            break
        except sys.modules["hydra.errors"].HydraException as error:
            refused = [n for n in others if f"not supported: '{others[n]}'" in str(error)]
            if not refused:  # it has got past the groups, and the real values may fit
                break
            del others[refused[0]]
    return [name for name in candidates if name not in others]


def _with_signs(main: Any, config_name: str | None, options: Values) -> Values:
    """Return options with the fewest `+` that Hydra accepts.

    The defaults list depends on the options: `+experiment=a` may bring the group that `model=b` overrides.
    """
    errors = sys.modules["hydra.errors"]
    unsigned = [group for group in options if not group.startswith(("+", "~"))]
    refusals = []
    for n_added in range(len(unsigned) + 1 if unsigned else 0):
        for added in itertools.combinations(unsigned, n_added):
            signed = {"+" * (group in added) + group: each for group, each in options.items()}
            try:
                _composed(main, arguments_of(main, config_name, signed, {}))
            except errors.MissingConfigException:
                raise
            except errors.ConfigCompositionException as error:
                refusals.append(error)
            else:
                return signed
    if refusals:
        raise refusals[0]
    return options


def _check_packages(added: set[str], choices: Values) -> None:
    """Refuse to add `db` where the defaults have `db@source`, since that would keep its default."""
    for group in sorted(name[1:] for name in added if "@" not in name):
        if others := [key for key in choices if key.startswith(f"{group}@")]:
            raise Unusable(
                f"the application has the group {group} as {' and '.join(others)}. "
                f"Write parameters.{others[0]}=OPTION, or parameters.+{group}=OPTION to add another"
            )


def _composed(main: Any, arguments: list[str]) -> Values:
    """Return the configuration that `--cfg all` prints. That calls no callback and makes no folder."""
    with redirect_stdout(io.StringIO()) as printed:
        _launch(main, lambda _: None, ["--cfg=all", *arguments])
    omegaconf = sys.modules["omegaconf"].OmegaConf
    config: Values = omegaconf.to_container(omegaconf.create(printed.getvalue()))
    return config


def _signature(config: Values) -> Values:
    """Return the keys of a configuration. One that follows another through `${...}` is no seed."""
    values = {str(key): value for key, value in config.items()}
    defaults = {key: value for key, value in values.items() if type(value) in (int, type(None))}
    return {
        "parameters": defaults,
        "others": [key for key in values if key not in defaults],
        "objects": {key: _signature(part) for key, part in values.items() if type(part) is dict},
        "takes_any": True,
        "unlike_seeds": [
            key
            for key, value in values.items()
            if key not in defaults and not (isinstance(value, str) and "${" not in value)
        ],
    }


def _override(key: str, value: Any) -> str:
    if not re.fullmatch(r"(~|\+{0,2})(?!hydra\b)\w[\w./@-]*", key):
        name = key.lstrip("+")
        raise Unusable(f"parameters.{name} is not a key of the application's configuration")
    return f"{key}={_value(value)}"


def _value(value: Any) -> str:
    """Return a value in the grammar of overrides."""
    if isinstance(value, list):
        return f"[{','.join(map(_value, value))}]"
    if isinstance(value, dict):
        return "{" + ",".join(f"{key}:{_value(part)}" for key, part in value.items()) + "}"
    if isinstance(value, str):
        escaped = re.sub(r"\\+(?='|\Z)", lambda found: found[0] * 2, value)
        return value if PLAIN_STRING.fullmatch(value) else "'" + escaped.replace("'", "\\'") + "'"
    return repr(value) if isinstance(value, float) else json.dumps(value)


def _place_of(main: Any) -> Values:
    settings = inspect.getclosurevars(main).nonlocals
    return {name: settings[name] for name in ("config_path", "config_name")}


def _launch(main: Any, task: Callable[[Any], Any], arguments: list[str]) -> list[Any]:
    """Start the application as its command line does. Return the results of `task`, its function."""
    original = main.__wrapped__
    returned = []
    script = inspect.unwrap(original)
    script.__module__ = "__main__"  # Hydra then looks for the configuration beside the file

    @functools.wraps(original)
    def keeping_result(config: Any) -> None:
        returned.append(task(config))

    hydra = sys.modules["hydra"]
    sys.argv[1:] = arguments
    os.environ["HYDRA_FULL_ERROR"] = "1"
    # Python 3.14 checks help strings in advance, and refuses one of Hydra 1.3.
    argparse.ArgumentParser._check_help = lambda *_: None  # type: ignore[attr-defined]  # noqa: SLF001
    hydra.main(**_place_of(main), version_base=str(hydra.version.getbase()))(keeping_result)()
    return returned
