"""Draw an application and a sweep. The draw knows where Hydra needs a `+`, since it wrote the defaults."""

from __future__ import annotations

import random
from dataclasses import dataclass
from typing import NamedTuple

import yaml

APP = """import hashlib
import json

import hydra
from omegaconf import OmegaConf


@hydra.main(version_base=None, config_path="cfg", config_name="main")
def main(cfg):
    text = json.dumps(OmegaConf.to_container(cfg, resolve=True), sort_keys=True)
    digest = int(hashlib.sha256(text.encode()).hexdigest()[:12], 16)
    print("digest", digest, text)
    return {"digest": digest}


if __name__ == "__main__":
    main()
"""
GLOBAL = "# @package _global_\n"
SEEDS = (3, 8)
STRINGS = ("fast", "'two words'", "'12'", "'true'", "a/b.csv", "'x=1'")


class Word(NamedTuple):
    """An override. Only Hydra is told the `sign`."""

    key: str
    values: tuple[str, ...]
    sign: str = ""


@dataclass
class Sweep:
    files: dict[str, str]
    words: list[Word]
    config_name: str | None
    n_in_study: int
    """How many of the first words stand in a study, and not on the command line."""
    names_function: bool


def drawn_sweep(seed: int) -> Sweep:
    rng = random.Random(seed)
    is_mandatory, is_packaged = rng.random() < 0.3, rng.random() < 0.4
    defaults = [{"algo": "???" if is_mandatory else "ppo"}, {"env": "maze"}]
    if is_packaged:
        defaults += [{"db@source": "lite"}, {"db@store.copy": "lite"}]
    defaults.insert(rng.choice([0, len(defaults)]), "_self_")
    main = {"defaults": defaults, "seed": 0, "rate": 0.5, "layers": [4, 4], "tag": "plain"}
    main |= {"limit": None, "name": "${algo.kind}-${seed}", "planner": {"seed": "${seed}"}}
    configs = {"main": main, "small": {"defaults": ["main", "_self_"], "rate": 0.01}}
    for algo in ("ppo", "dqn"):
        configs[f"algo/{algo}"] = {
            "defaults": [{"opt": rng.choice(["adam", "sgd"])}, "_self_"],
            "kind": algo,
            "size": rng.randint(1, 9),
            "widths": [1, 2],
            "rate": "${rate}",
        }
    for option in ("algo/opt/adam", "algo/opt/sgd", "db/lite", "db/big", "method/a", "method/b"):
        configs[option] = {"label": option, "size": rng.randint(1, 9)}
    for env in ("maze", "grid"):
        seeds = [{}, {"seed": "${seed}"}, {"seed": "${..seed}"}, {"seed": None}, {"seed": 5}]
        configs[f"env/{env}"] = {"label": env, "size": 1, **rng.choice(seeds)}
    files = {f"cfg/{name}.yaml": yaml.safe_dump(values) for name, values in configs.items()}
    for option in ("hardware/cpu", "hardware/gpu", "trial/long"):  # the last one to be added wins
        files[f"cfg/{option}.yaml"] = f"{GLOBAL}tag: {option}\n{option.partition('/')[0]}_on: true"
    files["cfg/preset/tuned.yaml"] = f"{GLOBAL}defaults: [{{/method: a}}, {{override /env: grid}}]"
    words = _drawn_words(rng, is_mandatory=is_mandatory, is_packaged=is_packaged)
    config_name = rng.choice([None, None, "small"])
    n_in_study = rng.choice([0, rng.randint(0, len(words)), len(words)])
    return Sweep(files | {"app.py": APP}, words, config_name, n_in_study, rng.random() < 0.5)


def _drawn_words(rng: random.Random, *, is_mandatory: bool, is_packaged: bool) -> list[Word]:
    has_preset, has_method = rng.random() < 0.3, rng.random() < 0.5
    offered = [
        Word("env", ("maze", "grid")),
        Word("algo/opt", ("adam", "sgd")),
        Word("hardware", ("cpu", "gpu"), "+"),
        Word("trial", ("long",), "+"),
        Word("algo.size", ("20", "30")),
        Word("algo.kind", ("mine", "yours")),
        Word("algo.widths", ("[7]", "[7,8,9]")),
        Word("algo.opt.size", ("40", "50")),
        Word("env.size", ("60", "70")),
        Word("rate", ("0.1", "1e-05", "2")),
        Word("layers.1", ("16", "32")),
        Word("limit", ("5", "true")),
        Word("tag", STRINGS),
        Word("+extra", ("1", "two")),
    ]
    if is_packaged:
        offered += [Word(f"db@{package}", ("lite", "big")) for package in ("source", "store.copy")]
        offered += [Word("source.size", ("80", "90"))]
    if has_method:
        offered += [Word("method.size", ("11", "12"))]
    words = [word for word in offered if rng.random() < 0.35]
    if is_mandatory or rng.random() < 0.7:
        words.append(Word("algo", ("ppo", "dqn")))
    if has_preset:
        words.append(Word("preset", ("tuned",), "+"))
    if has_method:
        words.append(Word("method", ("a", "b"), "" if has_preset else "+"))
    rng.shuffle(words)
    swept = rng.sample(words, min(len(words), rng.choice([1, 1, 1, 1, 2])))
    return [
        word._replace(
            values=tuple(rng.sample(word.values, min(len(word.values), 1 + (word in swept))))
        )
        for word in words
    ]
