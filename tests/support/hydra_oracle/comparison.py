"""The digests of a sweep's runs, by the values of the swept keys and the seed."""

from __future__ import annotations

import itertools
import re
import subprocess
import sys
from contextlib import chdir
from pathlib import Path

import yaml
from hydra.core.override_parser.overrides_parser import OverridesParser

import quorumlab
from tests.support.commands.inline import QUICK, call, own_environment
from tests.support.hydra_oracle.applications import SEEDS, Sweep, Word

START = (
    "import argparse, runpy; argparse.ArgumentParser._check_help = lambda *_: None; "
    "runpy.run_path('app.py', run_name='__main__')"
)
"""`python app.py`, without the check of help strings that Hydra 1.3 fails in Python 3.14."""


def value_of(text: str) -> object:
    return OverridesParser.create().parse_override(f"key={text}").value()


def write(files: dict[str, str], folder: Path) -> None:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def _for_hydra(word: Word) -> str:
    """Hydra first composes without the sweeps, so what lies inside a swept group must be one too."""
    values = ",".join(word.values)
    is_inside = word.key.startswith(("algo.", "algo/", "method."))
    return f"{word.sign}{word.key}={f'choice({values})' if is_inside else values}"


def by_hydra(sweep: Sweep, folder: Path) -> dict[str, int]:
    write(sweep.files, folder)
    words = list(map(_for_hydra, sweep.words))
    words += [f"seed={','.join(map(str, SEEDS))}"]
    flags = ["-m", f"--config-name={sweep.config_name or 'main'}"]
    command = [sys.executable, "-c", START, *flags, *words]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done
    swept = [word for word in sweep.words if len(word.values) > 1]
    jobs = itertools.product(*(map(value_of, word.values) for word in swept), SEEDS)
    digests = re.findall(r"(?m)^digest (\d+)", done.stdout)
    return {_name_of(job): int(digest) for job, digest in zip(jobs, digests, strict=True)}


def by_quorumlab(sweep: Sweep, folder: Path) -> dict[str, int] | str:
    """Return the digests by the factors in the table of runs, or what the command said if it failed."""
    model = "app.py:main" if sweep.names_function else "app.py"
    in_study = list(
        itertools.takewhile(lambda w: len(w.values) == 1, sweep.words[: sweep.n_in_study])
    )
    parameters = {word.key: value_of(word.values[0]) for word in in_study}
    study = yaml.safe_dump({"model": model, "parameters": parameters}, sort_keys=False)
    write(sweep.files | {"conf/study/s.yaml": study}, folder)
    words = ["+study=s"] if in_study else ["--model", model]
    words += [f"parameters.{w.key}={','.join(w.values)}" for w in sweep.words[len(in_study) :]]
    words += [f"config_name={sweep.config_name}"] if sweep.config_name else []
    words += [
        f"experiment.seeds=[{','.join(map(str, SEEDS))}]",
        "experiment.name=e",
        "check_seed=false",
    ]
    with chdir(folder), own_environment():
        done = call("run", "-m", *words, *(f"{key}={value}" for key, value in QUICK.items()))
        if done.code:
            return done.err
        runs = quorumlab.load("e").runs
    factors = [f"parameters.{word.key}" for word in sweep.words if len(word.values) > 1]
    if all(word.key != "algo" for word in sweep.words):  # a key `kind` then has its section's name
        factors = [factor.removesuffix(".kind") for factor in factors]
    jobs = runs[[*factors, "model_seed"]].astype(object).itertuples(index=False)
    return {_name_of(job): int(digest) for job, digest in zip(jobs, runs["digest"], strict=True)}


def _name_of(job: tuple) -> str:
    """Return a job's values as words. A table has lists as JSON, and one type for a column of numbers."""
    return " ".join(re.sub(r"\.0$", "", str(value)).lower() for value in job)
