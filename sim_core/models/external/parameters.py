"""Check the user's parameters against a model's description, and decide what the model is given."""

from __future__ import annotations

import difflib
import json
import re
from collections.abc import Iterator
from functools import reduce
from typing import Any, NamedTuple

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.messages import expect_known
from quorumlab.sim_core.models.external.settings import ExternalSettings, Seeding
from quorumlab.sim_core.models.external.worker.arguments import NUMBER_KEYS, REPLACE, key_text

Values = dict[str, Any]
RESERVED_SEEDS = ("rng", "seed", "random_state")
SEED_NAMES = (
    *RESERVED_SEEDS, "random_seed", "rng_seed", "rand_seed", "rnd_seed", "rseed", "seed_value", "seed_val",
    "seed_number", "main_seed", "master_seed", "base_seed", "sim_seed", "model_seed", "random_no_set",
    "random_number_set", "random_number_seed", "prng",
)  # fmt: skip
"""Parameter names for the seed, in order of preference. Case and underscores do not matter."""
REPLICATE_NAME = re.compile(r"(rep|replicate|replication|run|trial)(_?(no|num|number|id|index))?")
"""Such a parameter takes the seed if the model's code makes a seed of it."""
LIKE_A_SEED = re.compile(r"(.*_)?seed\d*", re.IGNORECASE)
SEEDED_LIBRARIES = frozenset({"ciw", "mesa", "numba", "torch"})
"""Libraries with generators of their own, which quorumlab seeds."""
SIMILAR = 0.8


class Call(NamedTuple):
    """What a model is given, apart from the seed's value."""

    parameters: Values
    seed_parameter: str | None
    seed_type: str
    warnings: list[str]
    further_seeds: dict[str, str]
    """Other parameters that take a seed, with its type. Each gets a value of its own."""


def names_of(signature: Values) -> list[str]:
    """Return the parameters that a model or one of its nested objects declares."""
    return [name for kind in ("parameters", "needed", "others") for name in signature.get(kind, ())]


def _nested(signature: Values, name: str) -> Values | None:
    """Return the signature of a parameter that is an object or has a dictionary as its default."""
    default = signature.get("parameters", {}).get(name)
    if isinstance(default, dict):
        return {"parameters": default, "takes_any": True, "is_data": True}
    found: Values | None = signature.get("objects", {}).get(name)
    return found


def _paths(signature: Values, given: Any, prefix: str = "") -> Iterator[tuple[str, Values]]:
    """Yield the dotted name and signature of all parameters, outer ones first."""
    given = given if isinstance(given, dict) else {}
    yield from ((prefix + name, signature) for name in names_of(signature))
    for name in names_of(signature):
        nested = _nested(signature, name)
        if nested and (given.get(name) is not None or not nested.get("is_optional")):
            yield from _paths(nested, given.get(name), f"{prefix}{name}.")


def seed_parameters(description: Values, given: Values) -> list[str]:
    """Return the dotted names of the usual parameters for a seed. The first takes the run's own."""
    if description["kind"] == "command":
        return ["seed"] if "seed" in description["needed"] else []
    usual = [name.replace("_", "") for name in SEED_NAMES]
    ranked = []
    for path, signature in _paths(description, given):
        name = path.rpartition(".")[2]
        if (plain := name.replace("_", "").lower()) in usual:
            ranked.append((path.count("."), usual.index(plain), path))
        elif name in signature.get("generators", ()) or (
            REPLICATE_NAME.fullmatch(name) and name in description.get("seed_words", ())
        ):
            ranked.append((path.count("."), len(usual), path))
    paths, signatures = [path for *_, path in sorted(ranked)], dict(_paths(description, given))
    return paths[:1] + [p for p in paths[1:] if _is_further_seed(p, signatures[p], paths)]


def _is_further_seed(path: str, signature: Values, paths: list[str]) -> bool:
    """Return whether a parameter needs a seed although the first of `paths` has the run's.

    One that is None by default, beside the first or below it, usually falls back on that one.
    """
    name, first_owner = path.rpartition(".")[2], "".join(paths[0].rpartition(".")[:2])
    is_optional = signature.get("parameters", {}).get(name, 0) is None
    is_nested = any(path.startswith(f"{other}.") for other in paths)
    may_fall_back = is_optional and path.startswith(first_owner)
    return not (may_fall_back or is_nested or REPLICATE_NAME.fullmatch(name))


def seeding_of(values: Values, description: Values) -> Seeding:
    """Return whether a model may have generators that need seeds of their own."""
    if description["kind"] in ("command", "program"):  # it seeds itself
        return "single"
    is_passed = values.get("seed_parameter") or seed_parameters(description, values["parameters"])
    has_others = not SEEDED_LIBRARIES.isdisjoint(description["libraries"])
    return "separate" if is_passed or has_others else "single"


def recorded(values: Values, description: Values) -> Values:
    """Return the parameters to store with an experiment: the given ones and the plain defaults.

    Raises:
        ConfigurationError: a parameter is unknown, or is the seed.
    """
    given, classes = values["parameters"] or {}, values.get("classes") or {}
    if not isinstance(given, dict):
        raise ConfigurationError("parameters takes names and values: parameters.NAME=VALUE")
    given = {key_text(name): _with_text_keys(value) for name, value in given.items()}
    named = values.get("seed_parameter")
    seeds = [str(named)] if named else seed_parameters(description, given)
    seed = next(iter(seeds), None)
    if seed in given and (named or seed in RESERVED_SEEDS):
        raise ConfigurationError(
            f"parameters.{seed}: the seed is set per replicate. Use experiment.seed instead"
        )
    _expect_declared(given | dict.fromkeys(classes), description, values["program"])
    if named and not description.get("takes_any"):
        expect_known(
            "parameter", [str(named).split(".")[0]], names_of(description), "seed_parameter"
        )
    defaults = dict.fromkeys(description.get("needed", [])) | description.get("parameters", {})
    return dict(_merged(reduce(_without, seeds, defaults), given))


def _without(values: Values, path: str) -> Values:
    first, _, rest = path.partition(".")
    if rest and isinstance(values.get(first), dict):
        return values | {first: _without(values[first], rest)}
    return {name: value for name, value in values.items() if name != path}


def _expect_declared(given: Values, signature: Values, place: str) -> None:
    for name, value in given.items():
        if name not in names_of(signature) and not signature.get("takes_any"):
            known = [path for path, _ in _paths(signature, given)]
            nested = [path for path in known if path.endswith(f".{name}")]
            expect_known("parameter", [name], nested or known, place)
        if isinstance(value, dict) and (inner := _nested(signature, name)):
            _expect_declared(value, inner, f"{place}, {name}")


def _with_text_keys(value: Any) -> Any:
    """Return a value that survives JSON.

    >>> _with_text_keys({1: 0.2})
    {'1': 0.2, '_number_keys_': ['1']}
    """
    if isinstance(value, list):
        return [_with_text_keys(part) for part in value]
    if not isinstance(value, dict):
        return value
    numbers = [key_text(key) for key in value if not isinstance(key, str)]
    found = {key_text(key): _with_text_keys(part) for key, part in value.items()}
    return found | {NUMBER_KEYS: numbers} if numbers else found


def _merged(default: Any, given: Any) -> Any:
    """Merge the given values into the defaults, recursively.

    >>> _merged({"a": 1, "b": {"c": 2, "d": 3}}, {"b": {"c": 4}})
    {'a': 1, 'b': {'c': 4, 'd': 3}}
    """
    if not _merges(default, given):
        return given
    return default | {name: _merged(default.get(name), value) for name, value in given.items()}


def _merges(default: Any, given: Any) -> bool:
    return isinstance(default, dict) and isinstance(given, dict) and not given.get(REPLACE)


def _changed(defaults: Values, values: Values) -> Values:
    """Return the values that are not their defaults.

    >>> _changed({"a": 1, "b": {"c": 2, "d": 3}}, {"a": 1, "b": {"c": 4, "d": 3}})
    {'b': {'c': 4}}
    """
    changed = {}
    for name, value in values.items():
        if _merges(defaults.get(name), value):
            if parts := _changed(defaults[name], value):
                changed[name] = parts
        elif name not in defaults or json.dumps(value, sort_keys=True) != json.dumps(
            defaults[name], sort_keys=True
        ):
            changed[name] = value
    return changed


def call_of(settings: ExternalSettings, description: Values) -> Call:
    """Return what the model is given: only what the user has set, and objects that it needs."""
    given = _changed(description.get("parameters", {}), settings.parameters)
    needed = description.get("objects", {}).keys() & set(description.get("needed", ()))
    given |= {name: {} for name in (*sorted(needed), *settings.classes) if given.get(name) is None}
    paths = dict(_paths(description, given))
    named = settings.seed_parameter
    seed, *others = [named] if named else seed_parameters(description, given) or [""]
    is_shared = settings.seeding == "shared"
    unset = [p for p in others if not is_shared and _value_at(settings.parameters, p) is None]
    further = {path: _seed_type(path, paths) for path in unset}
    warnings = list(_doubts(given, description, description.get("words", ()), "parameters."))
    warnings += description.get("warnings", ())
    if seed and not settings.seed_parameter and _value_at(settings.parameters, seed) is not None:
        warnings.append(f"parameters.{seed} is set, so all replicates get the same {seed}.")
        return Call(given, None, "int", warnings, further)
    for path, signature in paths.items():
        name = path.rpartition(".")[2]
        is_fixed = type(signature.get("parameters", {}).get(name)) is int
        if (
            path not in (seed, *further)
            and is_fixed
            and (LIKE_A_SEED.fullmatch(name) or (not seed and REPLICATE_NAME.fullmatch(name)))
            and not settings.seed_parameter
        ):
            warnings.append(
                f"{path} is the same in all replicates. If it is the model's seed, set seed_parameter={path}."
            )
    kind = settings.seed_type or _seed_type(seed, paths)
    return Call(given, seed or None, kind, warnings, further)


def _seed_type(path: str, signatures: dict[str, Values]) -> str:
    return str(signatures.get(path, {}).get("generators", {}).get(path.rpartition(".")[2], "int"))


def _value_at(values: Any, path: str) -> Any:
    for part in path.split("."):
        values = values.get(part) if isinstance(values, dict) else None
    return values


def _doubts(given: Values, signature: Values, words: list[str], prefix: str) -> Iterator[str]:
    """Yield warnings about values that the model accepts, but probably not as they were meant."""
    known = names_of(signature)
    for name, value in given.items():
        default = signature.get("parameters", {}).get(name)
        if value == "None" or (isinstance(value, str) and isinstance(default, bool)):
            yield f"{prefix}{name} is the text {value!r}. Did you mean true, false or null?"
        if isinstance(value, str) and name in signature.get("callables", ()):
            yield f"{prefix}{name} is the text {value!r}, but its default is a function or class."
        if isinstance(value, dict) and (nested := _nested(signature, name)):
            yield from _doubts(value, nested, words, f"{prefix}{name}.")
        if name in (*known, REPLACE, NUMBER_KEYS) or not name.isidentifier() or not words:
            continue
        if name in words:
            continue
        may_be_built = name[-1].isdigit()  # as in f"x{i}"
        similar = difflib.get_close_matches(name, known, 1, SIMILAR)
        if may_be_built and not similar:
            continue
        if similar := similar or difflib.get_close_matches(name, words, 1, SIMILAR):
            yield f"{prefix}{name} may have no effect: did you mean {similar[0]}?"
        elif not signature.get("is_data") and not signature.get("has_config"):
            yield f"{prefix}{name} may have no effect: the model's code does not mention it."


def missing(call: Call, description: Values) -> list[str]:
    """Return the parameters that have neither a default nor a value."""
    seeds = {str(path).split(".")[0] for path in (call.seed_parameter, *call.further_seeds)}
    needed = description.get("needed", ())
    return [name for name in needed if call.parameters.get(name) is None and name not in seeds]
