"""Run a Hydra application with its own configuration."""

from __future__ import annotations

import argparse
import functools
import inspect
import json
import os
import re
import sys
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

from ..position import POSITION
from ..protocol import Unusable, Values
from .arguments import EMPTY, converted
from .lazy_annotations import signature_of


def is_hydra_app(function: Any) -> bool:
    """Return whether a function is decorated with `hydra.main`."""
    return bool(getattr(function, "__globals__", {}).get("__name__") == "hydra.main")


def describe_app(main: Any) -> Values:
    """Return the keys of an application's configuration. Hydra itself checks the overrides."""

    def keys(config: Any) -> Values:
        return _signature(sys.modules["omegaconf"].OmegaConf.to_container(config))

    # quorumlab removes this process's own folder, also after a kill.
    with tempfile.TemporaryDirectory(dir=os.environ.get(POSITION)) as folder:
        quiet = ["hydra/job_logging=none", "hydra/hydra_logging=none", "++hydra.job.chdir=false"]
        try:
            found: Values = _launch(main, keys, [f"hydra.run.dir={_value(folder)}", *quiet])
        except sys.modules["hydra.errors"].ConfigCompositionException:  # a group must be chosen
            return {"takes_any": True, "has_config": True}
    return dict(found, has_config=bool(found["others"]))


def _signature(config: Values) -> Values:
    nested = {key: _signature(part) for key, part in config.items() if isinstance(part, dict)}
    unlike = [str(key) for key, value in config.items() if isinstance(value, (bool, float))]
    return {
        "others": list(map(str, config)),
        "objects": nested,
        "takes_any": True,
        "unlike_seeds": unlike,
    }


def overrides_of(main: Any, given: Values, description: Values) -> list[str]:
    """Return parameters as an application's overrides."""
    values = converted(given, EMPTY)
    argument = next(iter(signature_of(main).parameters))
    overrides: list[str] = []
    if argument not in description.get("others", ()) and isinstance(values.get(argument), dict):
        overrides += _overrides(values.pop(argument), "")
    overrides += _overrides(values, "")
    return overrides if description["has_config"] else [f"++{each}" for each in overrides]


def run_app(main: Any, overrides: list[str]) -> Any:
    """Run an application, and return what its function returns."""
    return _launch(main, main.__wrapped__, overrides)


def _overrides(values: Values, prefix: str) -> Iterator[str]:
    for key, value in values.items():
        name = f"{prefix}{key}"
        if name == "hydra" or not re.fullmatch(r"(?!hydra\W)\w[\w./-]*", name):
            raise Unusable(f"parameters.{name} is not a key of the application's configuration")
        if isinstance(value, dict):
            yield from _overrides(value, f"{name}.")
        else:
            yield f"{name}={_value(value)}"


def _value(value: Any) -> str:
    """Return a value in the grammar of overrides."""
    if isinstance(value, list):
        return f"[{','.join(map(_value, value))}]"
    if isinstance(value, dict):
        return "{" + ",".join(f"{key}:{_value(part)}" for key, part in value.items()) + "}"
    if isinstance(value, str):
        escaped = re.sub(r"\\+(?='|\Z)", lambda found: found[0] * 2, value)
        return "'" + escaped.replace("'", "\\'") + "'"
    return repr(value) if isinstance(value, float) else json.dumps(value)


def _launch(main: Any, task: Callable[[Any], Any], overrides: list[str]) -> Any:
    """Start the application as its command line does, with `task` as its function."""
    original = main.__wrapped__
    returned = []
    script = inspect.unwrap(original)
    script.__module__ = "__main__"  # Hydra then looks for the configuration beside the file

    @functools.wraps(original)
    def keeping_result(config: Any) -> None:
        returned.append(task(config))

    settings = inspect.getclosurevars(main).nonlocals
    place = {name: settings[name] for name in ("config_path", "config_name")}
    hydra = sys.modules["hydra"]
    sys.argv[1:] = [*overrides, "hydra.mode=RUN"]
    os.environ["HYDRA_FULL_ERROR"] = "1"
    # Python 3.14 checks help strings in advance, and refuses one of Hydra 1.3.
    argparse.ArgumentParser._check_help = lambda *_: None  # type: ignore[attr-defined]  # noqa: SLF001
    hydra.main(**place, version_base=str(hydra.version.getbase()))(keeping_result)()
    return returned[0]
