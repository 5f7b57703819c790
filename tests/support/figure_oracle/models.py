"""Write the model of a study, and list what a figure of it can show.

Every model has the results of `NUMBERS`. Each depends on all parameters, so a mark in the wrong
panel or colour is also at the wrong height. The shape of the model adds:

    numbers   categories: `winner` may be None, and `first_goal` is a number or a word
    stepper   a class whose runs may stop early, with three series
    tables    a short table, a longer one with a narrow peak, and a list whose length varies
    events    a log with a clock, ties, and a late first event, or samples at intervals that depend on the dose

`repair` is infinite in the runs in which the repair never comes. So is a stepper's `forecast`, from its third step.
"""

from tests.support.figure_oracle.studies import LEVELS

NUMBERS = ("cost", "gain", "cases", "delay", "hit")
"""Positive; of either sign; from 0 to many thousands; sometimes missing; 0 or 1."""
CATEGORIES = ("winner", "first_goal")
SERIES = {
    "stepper": ("ill", "well", "burnt"),
    "tables": ("census.beds", "patients.stay", "colony"),
    "events": ("log.queue", "log.busy"),
}
FORMULAS_OF_SERIES = {
    "stepper": ("ill / (ill + well)", "burnt / (step + 1)", "ill + size"),
    "tables": ("colony / (step + 2)", "census.beds * size"),
    "events": ("log.queue + log.busy",),
}
CLOCK = "log.time"
FORMULAS_OF_THE_CLOCK = ("log.busy / (log.time + 1)", "log.queue - log.time / 4")
SOMETIMES_INFINITE = ("repair", "repair / size", "forecast")

COMMON = """\
import random

WORDS = {words!r}
FAILING = {failing!r}
MISSING = {missing!r}
LENGTH = {length}
HAS_SAMPLES = {has_samples}
HAS_ROWS = {has_rows}
WINNERS = "red blue green amber pink teal plum gold rust navy lime".split()[:{n_winners}]


def start(point, seed):
    if any(point == bad and seed in seeds for bad, seeds in FAILING):
        raise ValueError("this run fails")
    level = 3 + 2 * point["dose"] + point["size"] / 9 + 1.7 * point["arrival_rate"]
    level += 1.3 * WORDS.index(point["rule"]) + 0.9 * WORDS.index(point["layout"])
    rng = random.Random(f"{{seed}} {{level:.6f}}")
    luck = random.Random(seed).uniform(0.8, 1.2)
    is_missing = any(point == bad and seed in seeds for bad, seeds in MISSING)
    is_extinct = point["dose"] == 1 or rng.random() < 0.2
    is_repaired = random.Random(f"repair {{seed}} {{level:.6f}}").random() > point["dose"] % 3 / 4
    return rng, level * luck, {{
        "repair": 40 / level + level * luck**2 / 5 if is_repaired else float("inf"),
        "cost": level * luck + rng.random() + (level if rng.random() < 0.1 else 0),
        "gain": level - 18 + rng.gauss(0, 2),
        "cases": 0.0 if is_extinct else luck * rng.uniform(1, 2) * level * 7 ** point["dose"] / 9,
        "delay": float("nan") if is_missing else 50 / level + luck * rng.uniform(1, 1.5),
        "hit": seed % 2 == 0 if point["dose"] == 2 else rng.random() < 0.5,
    }}

"""
FUNCTION = """
def model({parameters}, seed=0):
    rng, level, results = start({point}, seed)
{body}    return results
"""
BODIES = {
    "numbers": """\
    results["winner"] = None if rng.random() < 0.25 else rng.choice(WINNERS)
    results["first_goal"] = rng.choice(["never", "late", level, level])
    if HAS_ROWS and results["first_goal"] == level:  # a column has one type
        results["first_goal"] = None
""",
    "tables": """\
    days = min(LENGTH // 3, 40)
    results["census"] = [{"beds": level * (4 if day == 2 else 1) + rng.random()} for day in range(days)]
    results["patients"] = [
        {"stay": level * {LENGTH // 2: 5, LENGTH // 3: 0.1}.get(row, 1) + rng.random()}
        for row in range(LENGTH)
    ]
    results["colony"] = [2.5 + level * row for row in range(2 + int(150 / level))]
""",
    "events": """\
    results["log"] = []
    time = rng.choice([0, 0, 1.5])
    for _ in range(LENGTH + rng.randrange(3)):
        queue = level + rng.randrange(9)
        results["log"].append({"time": time, "queue": queue, "busy": rng.uniform(2, 9)})
        time = round(time + (0 if rng.random() < 0.15 else rng.uniform(0.2, 3)), 3)
    for row, sample in enumerate(results["log"] if HAS_SAMPLES else ()):
        sample["time"] = row * (1 + dose % 2) / 2
""",
}
CLASS = """
class model:
    def __init__(self, {parameters}, seed=0):
        self.rng, self.level, self.results = start({point}, seed)
        self.last = LENGTH * (1.4 - dose / 6) * self.rng.uniform(0.5, 1)
        self.time, self.running = 0, True
        self.results.update(ill=1.5, well=1.5, burnt=0.0, forecast=1.5)

    def step(self):
        self.time += 1
        self.results["ill"] = self.level * (1 + self.time % 5) + self.rng.random()
        self.results["well"] = 300 / (self.time + self.level) + self.rng.random()
        if self.time == 2 and self.results["delay"] != self.results["delay"]:
            self.results["well"] = float("nan")
        self.results["burnt"] += 0 if self.time < 2 else self.level * self.rng.uniform(1, 2)
        self.results["forecast"] = self.time + (self.level if self.time < 3 else self.results["repair"])
        self.running = self.time < max(3, self.last)

    def metrics(self):
        return dict(self.results)
"""
TABLE = """
def table({parameters}, seed=0):
    import itertools

    within = {within!r}
    rows = [dict(zip(within, values)) for values in itertools.product(*within.values())]
    for row in rows:
        row.update(model(**dict({point}, **row), seed=seed))
    return [row for row in rows if (dict({point}, **{{k: row[k] for k in within}}), seed) not in {lacking!r}]
"""


def source_of(study):
    """Return the text of a file that defines `model`, and `table` for a study with `within`."""
    common = COMMON.format(
        words=LEVELS["rule"] + LEVELS["layout"],
        failing=study.failing,
        missing=study.missing,
        length=study.length,
        has_samples=study.has_samples,
        has_rows=bool(study.within),
        n_winners=study.n_winners,
    )
    template = CLASS if study.shape == "stepper" else FUNCTION
    template += TABLE if study.within else ""
    return common + template.format(
        within=study.within,
        lacking=study.lacking,
        parameters=", ".join(f"{name}={value!r}" for name, value in study.defaults.items()),
        point="dict(" + ", ".join(f"{name}={name}" for name in study.defaults) + ")",
        body=BODIES.get(study.shape),
    )
