"""The combinations of a sweep, from the command line and from `hydra.sweeper.params`.

quorumlab runs a sweep as one experiment, and does not use Hydra's launchers and sweepers. These
would create separate jobs, each job would start its own services, and nothing would compare the
jobs' results.
"""

from __future__ import annotations

import itertools
import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Any

from hydra.core.global_hydra import GlobalHydra
from hydra.core.override_parser.overrides_parser import OverridesParser
from hydra.core.override_parser.types import Override, RangeSweep

from quorumlab.flows.config.files.search_path import files_of
from quorumlab.flows.config.parse.hydra_errors import explained, owners_of
from quorumlab.flows.config.parse.names import with_readable_key
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.text.messages import listed, shortened

MAX_COMBINATIONS = 1_000_000
"""The maximum number of points in a sweep.

It equals the default of `limits.max_runs`, which limits the size of designs.
"""
MAX_SEEDS_SHOWN = 100


def expand(overrides: Sequence[str]) -> list[list[str]]:
    """Return one list of overrides per combination of a sweep.

    With `adversary=none,poisoner
    adversary.share=0.1,0.2` the share is omitted for `adversary=none`, which has no such key, so
    there are three combinations. If a key has several overrides, the last override wins.

    Raises:
        ConfigurationError: an override cannot be understood or repeats a value, or there are too
            many combinations.
    """
    with explained(overrides):
        alternatives: dict[str, list[str]] = {}
        for word in overrides:
            key, _, value = word.partition("=")
            is_mapping = value.startswith("{")  # these are merged
            alternatives[word if is_mapping else key_of(key)] = _alternatives(word)
    _refuse_swept_seeds(alternatives)
    parts = list(alternatives.values())
    _check_size(alternatives)
    for words in parts:
        _refuse_repeated_values(words)
    choices = [word for words in parts if len(words) > 1 for word in words if is_choice(word)]
    sweeps = []
    for combination in itertools.product(*parts):
        other_choices = [word for word in choices if word not in combination]
        sweeps.append(
            [
                word
                for word in combination
                if not _belongs_to_other_choice(word, other_choices, combination)
            ]
        )
    return [list(sweep) for sweep in dict.fromkeys(map(tuple, sweeps))]


def _refuse_swept_seeds(alternatives: Mapping[str, Sequence[str]]) -> None:
    for key in ("experiment.seed", "experiment.seeds"):
        seeds = [word.partition("=")[2].strip("[]") for word in alternatives.get(key, ())]
        if len(seeds) > 1:
            shown = seeds if len(seeds) <= MAX_SEEDS_SHOWN else [*seeds[:3], "..."]
            raise ConfigurationError(
                f"use experiment.replicates={len(seeds)} instead of a sweep over seeds. Every "
                f"point then gets the same {len(seeds)} seeds, so runs can be compared in pairs. To hand "
                f"exactly these seeds to your own model, use 'experiment.seeds=[{','.join(shown)}]'",
                key=key,
            )


def _refuse_repeated_values(words: Sequence[str]) -> None:
    """Hydra would run such a value again. Here, it would be the same point with the same seeds."""
    counts = Counter(word.partition("=")[2] for word in words)
    ((value, n),) = counts.most_common(1)
    if n > 1:
        key = words[0].partition("=")[0]
        once = shortened(f"{key}={','.join(counts)}")
        raise ConfigurationError(
            f"the sweep has {shortened(value)} {n} times. Write each value once, as in {once}. "
            f"To repeat the runs with other seeds, set experiment.replicates={n}",
            key=key_of(key),
        )


def _check_size(alternatives: Mapping[str, Sequence[str]]) -> None:
    if empty := [key for key, words in alternatives.items() if not words]:
        raise ConfigurationError(
            f"{shortened(empty[0])}: the sweep has no values. Check its bounds or its pattern"
        )
    if math.prod(map(len, alternatives.values())) > MAX_COMBINATIONS:
        swept = [shortened(key) for key, words in alternatives.items() if len(words) > 1]
        raise ConfigurationError(
            f"{listed(swept)}: the sweep has more than {MAX_COMBINATIONS:,} combinations. "
            "Use fewer values, or put them into design.factors and sample them with design=sobol"
        )


def key_of(override: str) -> str:
    """Return the key that an override sets."""
    return override.partition("=")[0].lstrip("+")


def is_choice(override: str) -> bool:
    """Return whether an override selects an option of a config group."""
    key = key_of(override)
    return "." not in key and override.partition("=")[2] in files_of(key)


def values_of(override: str) -> dict[str, Any]:
    """Return the values that an override sets or sweeps, by their spelling in Hydra's grammar.

    Call this function inside a `with initialized(...)` block.

    Raises:
        ConfigurationError: the override cannot be understood.
    """
    parser = OverridesParser.create()
    spellings = (word.partition("=")[2] for (word,) in expand([override]))
    with explained([override]):
        return {each: parser.parse_override(f"key={each}").value() for each in spellings}


def _alternatives(override: str) -> list[str]:
    """Return an override for each value of a sweep."""
    key = override.partition("=")[0]
    parser = OverridesParser.create(config_loader=GlobalHydra.instance().config_loader())
    (parsed,) = parser.parse_overrides([with_readable_key(override)])
    if not parsed.is_sweep_override():
        return [override]
    return [f"{key}={value}" for value in itertools.islice(_values(parsed), MAX_COMBINATIONS + 1)]


def _values(override: Override) -> Iterator[object]:
    """Return the values of a sweep.

    Ranges of floats use decimal arithmetic, because Hydra's `range(0.1,0.4,0.1)` includes
    0.30000000000000004 and 0.4.
    """
    sweep = override.value()
    if not isinstance(sweep, RangeSweep):
        return override.sweep_string_iterator()
    hydra_range = sweep.range()
    if isinstance(hydra_range, range):
        return iter(hydra_range)
    start, stop, step = (
        Decimal(f"{number:.15g}") for number in (sweep.start, sweep.stop, sweep.step)
    )
    if not step:
        raise ValueError("the step of a range must not be zero")
    return (float(start + n * step) for n in range(math.ceil((stop - start) / step)))


def _belongs_to_other_choice(
    override: str, others: Sequence[str], combination: Sequence[str]
) -> bool:
    """Return whether a key exists only in config group options other than the chosen one."""
    owners = owners_of(override.partition("=")[0])
    return any(word in owners for word in others) and not any(w in owners for w in combination)
