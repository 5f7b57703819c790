"""From a seed to a case: a model, its project, and what its user does."""

import hashlib
import random
from dataclasses import dataclass, replace
from typing import NamedTuple

from tests.support.model_oracle import parts
from tests.support.model_oracle.holders import BEDS, CONSTANTS, PARAMETER_FILES, Holder
from tests.support.model_oracle.projects import USUAL

SHAPES = {"function": 24, "class": 31, "script": 13, "constants": 16, "shell": 16, "mesa": 1}
"""A `script` is started by a command. One with `constants`, or a notebook, is named alone."""
ENDINGS = {"": 60, "running counts": 20, "running": 10, "done": 10}
"""A class ends its run early by `running` or `done`. A `running` that counts ends nothing."""
LENGTHS = ("stated", "parameter", "asked for")
"""How a model that never ends gets its steps. One that ends gets none in half of the cases."""
COLLECTING = ("last", "first", "before a reset")
STORIES = {
    "run": 18,
    "script": 14,
    "dry run": 5,
    "replay": 11,
    "again": 7,
    "more replicates": 9,
    "edit": 8,
    "failure": 5,
    "Ctrl-C": 14,
    "full disk": 7,
    "kill": 6,
}
INTERRUPTIONS = ("Ctrl-C", "full disk", "kill")
COMMAND_LOG = "out/commands.log"
LARGE_SEEDS = 2
"""An experiment in which a seed is too large for a file, from the first replicate on."""


class Interruption(NamedTuple):
    """At which call of which fault point a command ends, and which command follows."""

    point: str
    call: int
    then: str


@dataclass(frozen=True)
class Case:
    seed: int
    experiment_seed: int
    shape: str
    story: str
    takes_seed: bool
    generators: tuple[str, ...]
    schedule: tuple[tuple[parts.Part, int | None], ...]
    """Each part with its step: 0 is the constructor, and None every step."""
    listed: tuple[str, ...]
    contents: tuple[str, ...]
    replicates: int
    steps: int
    checkpoint_every: int | None
    appends_in_command: bool
    checks_seed: bool
    executor: str
    has_workspace_inside: bool
    interruption: Interruption | None
    holder: Holder | None
    ending: str
    length: str
    collects: str
    """When a Mesa model collects in its step."""

    @property
    def has_steps(self):
        return self.shape in ("class", "mesa")

    @property
    def is_command(self):
        return self.shape in ("script", "shell")

    @property
    def starts_a_program(self):
        """Whether its Python code does, which ends quorumlab's trial of a class."""
        code = " ".join(part.python for part, _ in self.schedule)
        return "subprocess." in code or "os.system" in code

    @property
    def has_seed_in_file(self):
        return self.holder is not None and self.holder.has_seed

    @property
    def steps_setting(self):
        """The value of `simulation.steps`, if the user sets one."""
        return {"": None, "own end": None, "parameter": "${parameters.days}"}.get(
            self.length, self.horizon
        )

    @property
    def horizon(self):
        """The most steps that a run may take."""
        return self.steps + 3 * (self.ending in ("running", "done"))

    def seed_of(self, replicate):
        """Return the seed that the model gets in a replicate."""
        return _model_seed(self.experiment_seed, replicate, self.holder)

    @property
    def appended(self):
        """Patterns for the files to which runs append."""
        return [COMMAND_LOG, *(part.appends for part, _ in self.schedule if part.appends)]

    @property
    def undisclosed(self):
        """The generators that get another seed than that of the replicate."""
        is_derived = self.takes_seed and self.shape in ("function", "class", "mesa")
        return [name for name in self.generators if is_derived and name.startswith("global")]

    def __str__(self):
        names = [
            f"{part.name}@{step}" if self.has_steps and step is not None else part.name
            for part, step in self.schedule
        ]
        settings = {
            "without a seed": not self.takes_seed,
            f"{self.steps} steps": self.has_steps,
            f"ending: {self.ending}": self.ending,
            f"length: {self.length}": self.length,
            f"collects {self.collects}": self.collects,
            f"checkpoint.every={self.checkpoint_every}": self.checkpoint_every,
            ">> in the command": self.appends_in_command,
            "seed check": self.checks_seed,
            "processes": self.executor == "processes",
            "workspace inside": self.has_workspace_inside,
            str(self.interruption): self.interruption,
        }
        chosen = [text for text, is_chosen in settings.items() if is_chosen]
        return (
            f"{', '.join([self.shape, self.story, f'{self.replicates} replicates', *chosen])}\n"
            f"  parts: {', '.join([*self.generators, *names])}\n"
            f"  parameters: {self.holder or 'none'}\n"
            f"  project: {', '.join(self.contents) or 'plain'}"
        )


def seed_of(experiment_seed, replicate):
    """Return the seed of a replicate.

    >>> seed_of(1, 0)
    996108454
    """
    digest = hashlib.sha256(f"{experiment_seed}:{replicate}".encode()).digest()
    return int.from_bytes(digest[:4], "little")


def _model_seed(experiment_seed, replicate, holder):
    return seed_of(experiment_seed, replicate) % 2 ** (31 if holder and holder.has_seed else 32)


def compose(seed):
    """Return the case of a seed."""
    rng = random.Random(seed)
    # Commands with the same words share Hydra's work, which takes as long as a small experiment.
    experiment_seed = seed if rng.random() < 0.1 else 1
    shape, story = _weighted(rng, SHAPES), _weighted(rng, STORIES)
    if story in INTERRUPTIONS and rng.random() < 0.3:
        shape = "class"
    has_steps, is_command = shape in ("class", "mesa"), shape in ("script", "shell")
    takes_seed = is_command or shape == "mesa" or story == "failure" or rng.random() < 0.7
    holder = _holder(rng, shape, takes_seed)
    if holder and holder.has_seed and experiment_seed == 1:
        experiment_seed = LARGE_SEEDS
    replicates, steps = rng.choice((2, 2, 3)), rng.randint(4, 8) if has_steps else 1
    has_checkpoints = has_steps and rng.random() < (0.85 if story in INTERRUPTIONS else 0.3)
    checkpoint_every = rng.randint(2, 3) if has_checkpoints else None
    executor = "processes" if rng.random() < 0.025 else "inline"
    n_commits = replicates * (steps // (checkpoint_every or steps))
    interruption = _interruption(rng, story, replicates, n_commits, executor)
    runs_twice = story in ("again", "more replicates") or (
        interruption is not None and interruption.then == "run"
    )
    has_later_command = runs_twice or story == "replay" or interruption is not None

    chosen = [
        part
        for part in _parts(rng, story)
        if (part.shell or shape != "shell")
        and not (part.changes_input and runs_twice)
        and not (part.changes_unsaved and has_later_command)
    ]
    first = 0 if has_steps else 1
    schedule = [(part, None if part.repeats else rng.randint(first, steps)) for part in chosen]
    if shape != "shell":
        own = random.Random(f"imports {seed}")  # the other draws of a seed stay as they are
        late = own.sample(parts.LATE_IMPORTS, own.choice((0, 0, 1, 1, 2)))
        if holder and holder.path == "notebooks/model.ipynb":  # its modules lie beside it
            late = [part for part in late if part.needs != "own module"]
        schedule += [(part, own.randint(first, steps)) for part in late]
        chosen += late
    if story == "edit":
        schedule.append((parts.MEANWHILE, rng.randint(first, steps)))
    if story == "failure":
        last_seed = _model_seed(experiment_seed, replicates - 1, holder)
        schedule.append((parts.failing(last_seed), steps))
    contents = {part.needs for part in chosen if part.needs}
    contents |= {name for name in USUAL if rng.random() < 0.12}
    contents |= {"many files"} if rng.random() < 0.008 else set()
    # A second `run` may see folders and changed files of the first. These two folders get neither.
    lists_all = not runs_twice and rng.random() < 0.6
    case = Case(
        seed=seed,
        experiment_seed=experiment_seed,
        shape=shape,
        story=story,
        takes_seed=takes_seed,
        generators=_generators(rng, shape, takes_seed),
        schedule=tuple(schedule),
        listed=(".",) if lists_all else ("data", "out"),
        contents=tuple(sorted(contents)),
        replicates=replicates,
        steps=steps,
        checkpoint_every=checkpoint_every,
        appends_in_command=is_command and not (holder and holder.has_seed) and rng.random() < 0.3,
        checks_seed=rng.random() < 0.2,
        executor=executor,
        has_workspace_inside=rng.random() < 0.15,
        interruption=interruption,
        holder=holder,
        ending=_weighted(rng, ENDINGS) if shape == "class" else "",
        length="",
        collects=rng.choice(COLLECTING) if shape == "mesa" else "",
    )
    return replace(case, length=_length(case))


def _length(case):
    rng = random.Random(f"length {case.seed}")  # its own, so that a seed keeps the rest of its case
    if case.shape != "class":
        return "stated" if case.has_steps else ""
    if case.ending not in ("running", "done"):
        length = rng.choice(LENGTHS)
        has_no_defaults = (
            case.holder is not None and case.holder.is_read_at_import
        )  # none is recorded
        return "stated" if length == "parameter" and has_no_defaults else length
    return rng.choice(("stated", "own end"))


def _weighted(rng, weights):
    return rng.choices(list(weights), list(weights.values()))[0]


def _holder(rng, shape, takes_seed):
    if shape == "constants":
        kind = rng.choice([*CONSTANTS, "notebook"])
        notebook = rng.choice(("model.ipynb", "notebooks/model.ipynb"))
        path = notebook if kind == "notebook" else "model.py"
    elif rng.random() > {"script": 0.6, "shell": 0.45}.get(shape, 0.3):
        return None
    elif shape == "shell":
        kind, path = "template", rng.choice(("model.sh", "inputs/values.sh"))
    else:
        kind = rng.choice(list(PARAMETER_FILES))
        path = f"{rng.choice(('', 'inputs/'))}settings.{kind}"
    return Holder(
        kind=kind,
        path=path,
        beds=rng.choice((BEDS, 0, 7, 120)),
        rate=rng.choice((0.25, 2.0)),
        has_seed=takes_seed and shape != "mesa" and (shape == "constants" or rng.random() < 0.6),
        is_read_at_import=kind in PARAMETER_FILES and shape != "script" and rng.random() < 0.5,
        is_read_only=rng.random() < 0.15,
    )


def _parts(rng, story):
    counts = (
        (parts.LISTINGS, (0, 1, 1, 2)),
        (parts.READINGS, (0, 0, 1, 2)),
        (parts.OUTPUTS, (0, 1, 2, 3)),
        (parts.CHANGES, (0, 0, 1, 2)),
        (parts.LINKS, (0, 0, 0, 0, 1)),
        (parts.ON_LARGE_FILE, (0,) * 39 + (1,)),
        (parts.ON_EDITED_FILE, (int(story == "edit"),)),
    )
    chosen = [part for group, usual in counts for part in rng.sample(group, rng.choice(usual))]
    if story in ("replay", "failure", *INTERRUPTIONS):
        appending = [part for part in parts.OUTPUTS if part.appends]
        chosen += [parts.OUTPUTS[0], *rng.sample(appending, rng.randint(0, 1))]
    chosen = list(dict.fromkeys(chosen))
    rng.shuffle(chosen)
    return chosen


def _generators(rng, shape, takes_seed):
    if shape == "shell":
        return ()
    names = ["global_random", *["own_random"] * takes_seed]
    if shape == "mesa" or rng.random() < 0.17:  # importing NumPy takes longer than most runs
        names += ["global_numpy", *["own_default_rng", "own_random_state"] * takes_seed]
    if shape == "mesa":
        names = ["global_random", "global_numpy", "mesa_random", "mesa_rng"]
    return tuple(rng.sample(names, min(len(names), rng.choice((1, 1, 2, 3)))))


def _interruption(rng, story, replicates, n_commits, executor):
    if story not in INTERRUPTIONS:
        return None
    of_run = dict.fromkeys(("commit.begin", "commit.rows", "commit.after"), n_commits)
    if story != "full disk" and executor == "inline":
        of_run["step"] = replicates
    of_outputs = {"write.begin": 1, "write.exchange": 1}
    most_calls = of_run if rng.random() < (0.6 if n_commits > replicates else 0.4) else of_outputs
    point = rng.choice(list(most_calls))
    return Interruption(point, rng.randint(1, most_calls[point]), rng.choice(("run", "resume")))
