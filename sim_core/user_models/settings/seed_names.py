"""The usual names of a parameter that takes a seed."""

from __future__ import annotations

RESERVED_SEEDS = ("rng", "seed", "random_state")
SEED_NAMES = (
    *RESERVED_SEEDS, "random_seed", "rng_seed", "rand_seed", "rnd_seed", "rseed", "seed_value", "seed_val",
    "seed_number", "main_seed", "master_seed", "base_seed", "sim_seed", "model_seed", "random_no_set",
    "random_number_set", "random_number_seed", "prng",
)  # fmt: skip
"""Parameter names for the seed, in order of preference. Case and underscores do not matter."""
PLAIN_NAMES = [name.replace("_", "") for name in SEED_NAMES]


def has_usual_name(path: str) -> bool:
    """Return whether the last part of a dotted name is one of the `SEED_NAMES`."""
    return plain_name(path) in PLAIN_NAMES


def plain_name(path: str) -> str:
    """Return the last part of a dotted name, in lower case and without underscores."""
    return path.rpartition(".")[2].replace("_", "").lower()
