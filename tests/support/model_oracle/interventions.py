"""Generated studies of interventions. Each run must equal a plain loop in its series, table and files.

The loop by hand simulates every run from its start, in a plain interpreter and in a folder of its own.
"""

import errno
import itertools
import json
import os
import random
import subprocess
import sys
from contextlib import chdir, contextmanager
from pathlib import Path
from textwrap import dedent
from typing import NamedTuple

import quorumlab
from quorumlab.sim_core.system.machine import fault_points
from tests.support.commands.inline import call
from tests.support.commands.projects import attempt
from tests.support.model_oracle.cases import seed_of
from tests.support.model_oracle.judging import Difference, judge_end

ONE_IN = 4
"""So many seeds of the oracle have one such study."""
REPLICATES = 2
SOURCE = """
import os, pickle, random
{imports}
LEVEL = 1.0
RULES = {{"fee": 0.5}}
{kept_top}

class Bank:
    rate = 0.01


class Trader({agent}):
    def __init__(self, model):
        {agent_start}
        self.cash, self.copied_tax = 10.0, model.tax


class Market({model}):
    def __init__(self, size=3, seed=None):
        {model_start}
        self.tax, self.bank, self.prices = 0.125, Bank(), {{"bread": 2.0, 7: [1.0, 2.0]}}
        self.own, self.t, self.running, self.tag = random.Random(seed), 0, True, seed
        self.end = {end}
        self.traders = [Trader(self) for _ in range(size)]
        {holds}
        {kept_start}
        os.makedirs("out", exist_ok=True)
        with open(f"out/{{seed}}.txt", "w") as file:
            file.write("begun\\n")
        {collector}

    def step(self):
        {before}
        global LEVEL
        LEVEL = 0.9 * LEVEL + {draw}
        for each in self.traders:
            income = self.own.random() * (1 - self.tax) * (1 - each.copied_tax) + LEVEL
            each.cash = each.cash * (1 + self.bank.rate) + income - self.prices["bread"]
            each.cash -= self.prices[7][1] * RULES["fee"] + {uses}
        if self.t == 0:
            {kept_first}
        if self.t >= {late}:
            {kept_late}
            self.traders[0].cash += {kept_value}
        self.t += 1
        self.running = self.t < self.end
        {writes}
        {after}

    def numbers(self):
        return {{"cash": sum(each.cash for each in self.traders), "level": LEVEL}}
    {reports}
    {saves}
"""
OF_MESA = {
    "imports": "import mesa",
    "agent": "mesa.Agent",
    "model": "mesa.Model",
    "agent_start": "super().__init__(model)",
    "model_start": "super().__init__(seed=seed)",
    "collector": "self.datacollector = mesa.DataCollector("
    "{n: lambda m, n=n: m.numbers()[n] for n in ('cash', 'level')}, {'held': 'cash'})",
    "reports": "",
}
OF_A_CLASS = {
    "imports": "",
    "agent": "",
    "model": "",
    "agent_start": "pass",
    "model_start": "random.seed(seed)",
    "collector": "",
    "reports": "metrics = numbers",
}
COLLECT = "self.datacollector.collect(self)"
HELD = {
    "nothing": ("", "0"),
    "a generator": ("self.days = (n % 3 for n in range(10**6))", "next(self.days)"),
    "an open file": ("self.log = open(os.devnull, 'w')", "0"),
    "hidden state": ("os._day = '0'", "int(os._day)"),
}
"""The first can be saved, and the next two cannot. The last is saved, and its followers go astray."""


class Kept(NamedTuple):
    """State that matters only late in a run, so that the steps which check a checkpoint miss its loss."""

    top: str = ""
    start: str = "pass"
    first: str = "pass"
    late: str = "pass"
    value: str = "0"


def _with_frame(baseline, total="self.baseline.to_numpy().sum()"):
    return Kept(
        top="import pandas as pd",
        start="self.people = pd.DataFrame({'rent': [self.own.random() for _ in range(4)], 'age': 1.0})"
        f"; self.baseline = {baseline}",
        late="self.people.loc[1, 'rent'] = self.t * (1 - self.tax)",
        value=f"float({total})",
    )


def _with_factory(factory, options=""):
    return Kept(
        top="import dataclasses, functools, itertools\nIDS = itertools.count()\n"
        f"@dataclasses.dataclass({options})\nclass Order:\n"
        f"    id: int = dataclasses.field(default_factory={factory})",
        start="self.orders = {}",
        first="self.orders[Order().id] = 0",
        late="self.orders[Order().id] = self.t",
        value="len(self.orders)",
    )


OUTSIDE = "a value in the environment"
KEPT = {
    "nothing": Kept(),
    "a column": _with_frame("self.people['rent']"),
    "some rows": _with_frame("self.people.iloc[:3]"),
    "a shallow copy": _with_frame("self.people.copy(deep=False)"),
    "an index": _with_frame("self.people.set_index('rent').index"),
    "a true view": _with_frame("self.people['rent'].to_numpy()", "self.baseline.sum()"),
    "a counter": _with_factory("itertools.count().__next__"),
    "a module's counter": _with_factory("IDS.__next__", "frozen=True"),
    "a partial": _with_factory("functools.partial(next, IDS)", "slots=True"),
    "a lambda": _with_factory("lambda ids=itertools.count(): next(ids)"),
    OUTSIDE: Kept(first="os.environ['GIFT'] = '3'", value="int(os.environ.get('GIFT', 0))"),
}
"""No checkpoint holds the last one. Only the check of the warm-up can prevent a wrong number."""
SAVES = """
    def save(self):
        return pickle.dumps((LEVEL, self.own, self.t, self.running, self.traders))

    def load(self, state):
        global LEVEL
        LEVEL, self.own, self.t, self.running, self.traders = pickle.loads(state)
"""
"""It leaves out what it takes for constants, and so all that an intervention changes."""
WRITES = (
    "pass",
    "with open(f'out/{self.tag}.txt', 'a') as file: file.write(f'{self.t} {self.traders[0].cash}\\n')",
    "with open(f'out/{self.tag}-{self.t}.txt', 'w') as file: file.write(str(self.traders[0].cash))",
)
POLICIES = """
import random

import market

CALLS = []


def relief(model, share=0.5):
    CALLS.append(share)
    for each in model.traders:
        each.copied_tax *= share
        each.cash += len(CALLS) * model.own.random()
    market.RULES["fee"] = share


def newcomers(model, share=0.5):
    model.traders += [market.Trader(model) for _ in range(round(4 * share))]
    market.LEVEL += share
"""
ASSIGNED = {
    "tax": ("model.tax", [0.125, 0, 0.5]),
    "bank.rate": ("model.bank.rate", [0.01, 0.25, -0.125]),
    "prices.bread": ("model.prices['bread']", [1, 3.5, 2.0]),
    "prices.7.1": ("model.prices[7][1]", [4.0, 0.0, 1.5]),
}
BY_HAND = """
import json, os, sys
sys.path.insert(0, os.getcwd())
import market, policies

def run(seed, steps, start, line, is_mesa, collects_first):
    model, series, agents = market.Market(seed=seed), [], []
    if collects_first:  # only such a model records its initial state
        series.append({"step": 0, **model.numbers()})
    for t in range(steps):
        if not model.running:
            break
        if t == start:
            exec(line)
        before = [[t + 1, each.unique_id, each.cash] for each in model.agents] if is_mesa else []
        model.step()
        series.append({"step": t + 1, **model.numbers()})
        after = [[t + 1, each.unique_id, each.cash] for each in model.agents] if is_mesa else []
        agents += before if collects_first else after
    files = {name: open(f"out/{name}").read() for name in os.listdir("out")}
    return {"series": series, "agents": agents, "files": files}

for number, job in enumerate(json.loads(sys.argv[1])):
    if os.fork() == 0:
        os.makedirs(f"../by-hand/{number}")
        os.chdir(f"../by-hand/{number}")
        print(json.dumps(run(*job)), flush=True)
        os._exit(0)
    assert os.wait()[1] == 0
"""
STORIES = ("at once", "a policy later", "more steps", "interrupted", "script")


class Study(NamedTuple):
    seed: int
    kind: str
    holds: str
    writes: str
    stops_early: bool
    steps: int
    starts: tuple
    key: str
    functions: tuple
    settings: tuple
    story: str
    keeps: str
    late: int

    @classmethod
    def of(cls, seed):
        rng = random.Random(f"interventions {seed}")
        kind = rng.choices(["class", "saves itself", "mesa last", "mesa first"], [6, 2, 1, 1])[0]
        holds = rng.choices(list(HELD), [7, 1, 1, 1])[0] if kind != "saves itself" else "nothing"
        steps = rng.randint(8, 14)
        starts = [rng.randint(4, steps - 1)]
        if rng.random() < 0.4:
            starts += {rng.choice([None, 0, 1, 2, rng.randint(3, steps), steps + 1])} - {*starts}
        functions = ("relief", "newcomers")[: rng.choice((0, 0, 0, 1, 2))]
        settings = [f"checkpoint.every={rng.randint(2, 5)}"] * (rng.random() < 0.4)
        settings += ["executor=processes", "executor.num_cpus=2"] * (rng.random() < 0.08)
        settings += ["isolation=process"] * (rng.random() < 0.04 and not kind.startswith("mesa"))
        settings += [f"check_seed={str(rng.random() < 0.3).lower()}"]
        study = cls(
            seed=seed,
            kind=kind,
            holds=holds,
            writes=rng.choice(WRITES),
            stops_early=rng.random() < 0.3,
            steps=steps,
            starts=tuple(starts),
            key="share" if functions else rng.choice(list(ASSIGNED)),
            functions=functions,
            settings=tuple(settings),
            story=rng.choice(STORIES),
            keeps=rng.choice(list(KEPT)) if rng.random() < 0.7 else "nothing",
            late=rng.randint(max(starts[0], steps - 3), steps - 1),
        )
        # A run that goes on from its own checkpoint is not compared with one from step 0.
        resumes = study.story in ("more steps", "interrupted")
        if kind == "saves itself" or (study.keeps == OUTSIDE and (resumes or study.stops_early)):
            return study._replace(keeps="nothing")
        has_interval = any(each.startswith("checkpoint.every") for each in settings)
        if study.keeps != "nothing" and resumes and not has_interval:
            return study._replace(settings=(*settings, "checkpoint.every=3"))
        return study

    @property
    def is_mesa(self):
        return self.kind.startswith("mesa")

    @property
    def values(self):
        return [0.25, 0.75, 1] if self.functions else ASSIGNED[self.key][1]

    @property
    def source(self):
        holds, uses = HELD[self.holds]
        after = COLLECT if self.kind == "mesa last" else "pass"
        if self.holds == "hidden state":
            after += "; os._day = str(self.t)"
        return SOURCE.format(
            **(OF_MESA if self.is_mesa else OF_A_CLASS),
            end=f"self.own.randint(2, {self.steps})" if self.stops_early else 10**6,
            holds=holds,
            uses=uses,
            late=self.late,
            **{f"kept_{part}": code for part, code in KEPT[self.keeps]._asdict().items()},
            draw="self.rng.random()" if self.is_mesa else "random.random()",
            writes=self.writes,
            before=COLLECT if self.kind == "mesa first" else "pass",
            after=after,
            saves=SAVES if self.kind == "saves itself" else "",
        )

    def arguments(self, values, steps, name):
        swept = {
            "step": ["null" if start is None else start for start in self.starts],
            self.key: values,
            **({"apply": [f"policies.py:{f}" for f in self.functions]} if self.functions else {}),
        }
        words = [f"intervention.{key}={','.join(map(str, own))}" for key, own in swept.items()]
        words += ["collect.every=1"] * self.is_mesa
        words += [f"simulation.steps={steps}", f"experiment.name={name}", *self.settings]
        return ["-m", "--model", "market.py:Market", *words]

    def line(self, function, value):
        """Return the change as a user would write it."""
        if function:
            return f"policies.{function}(model, share={value})"
        return f"{ASSIGNED[self.key][0]} = {value}"


def intervention_differences(seed, folder):
    """Yield how the runs of a seed's study differ from those by hand."""
    study = Study.of(seed)
    folder.mkdir(parents=True)
    with chdir(folder):
        Path("market.py").write_text(study.source)
        Path("policies.py").write_text(dedent(POLICIES))
        points = list(itertools.product(study.starts, study.functions or [None], study.values))
        expected = _by_hand(study, points)
        for difference in _tell(study, points, expected):
            yield Difference(difference.rule, f"{study}: {difference.detail}")


def _tell(study, points, expected):
    arguments = study.arguments(study.values, study.steps, "e")
    if study.story == "a policy later":
        yield from judge_end(
            "run", attempt(*study.arguments(study.values[:1], study.steps, "first"))
        )
    elif study.story == "more steps":
        yield from judge_end("run", attempt(*study.arguments(study.values, study.steps - 3, "e")))
    elif study.story == "interrupted":
        with _interrupted(random.Random(study.seed)):
            attempt(*arguments)
    done = attempt(*arguments)
    yield from judge_end("run", done)
    if done.code:
        return
    results = quorumlab.load("e")
    runs = json.loads(Path("workspace/experiments/e/summary.json").read_text())["runs"]
    steps, agents = results.steps, results.agents if study.is_mesa else None
    if len(runs) != len(expected):
        yield Difference("other runs", f"{len(runs)}, not {len(expected)}")
        return
    for run, hand in zip(runs, _in_order(study, points, runs, expected), strict=True):
        yield from _judge(study, run, hand, steps, agents, results.files(run["run_id"]))
    yield from _judge_sharing(study, runs, done.out + done.err)
    if study.story == "script":
        yield from _judge_script(runs[-1], _in_order(study, points, runs, expected)[-1])


def _in_order(study, points, runs, expected):
    """Return the result by hand for each run. A key that is not swept is not among its values."""
    found = []
    for run in runs:
        values = run["point"]
        function = values.get("intervention.apply", "").rpartition(":")[2]
        point = (
            values.get("intervention.step", study.starts[0]),
            function or next(iter(study.functions), None),
            values[f"intervention.{study.key}"],
        )
        found.append(expected[points.index(point) * REPLICATES + run["replicate"]])
    return found


def _by_hand(study, points):
    kind = [study.is_mesa, study.kind == "mesa first"]
    jobs = [
        [seed_of(1, replicate), study.steps, start, study.line(function, value), *kind]
        for start, function, value in points
        for replicate in range(REPLICATES)
    ]
    command = [sys.executable, "-B", "-c", BY_HAND, json.dumps(jobs)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, f"the generated model is wrong:\n{done.stderr}"
    return list(map(json.loads, done.stdout.splitlines()))


def _judge(study, run, hand, steps, agents, files):
    name = f"{run['label']}, replicate {run['replicate']}"
    rows = steps[steps["run_id"] == run["run_id"]].dropna(subset="cash")
    if (series := rows[["step", "cash", "level"]].to_dict("records")) != hand["series"]:
        yield Difference("other series", f"{name}: {series}, not {hand['series']}")
    if any(run["metrics"][key] != hand["series"][-1][key] for key in ("cash", "level")):
        yield Difference("other numbers", f"{name}: {run['metrics']}, not {hand['series'][-1]}")
    if agents is not None:
        own = agents[agents["run_id"] == run["run_id"]][["step", "agent", "held"]]
        table = [list(row) for row in own.itertuples(index=False)]
        if study.kind == "mesa first":  # its last state is added to what it has collected
            table = table[: len(hand["agents"])]
        if table != hand["agents"]:
            yield Difference("other agents", f"{name}: {table}, not {hand['agents']}")
    written = {Path(n).name: path.read_text() for n, path in files.items() if "out/" in n}
    if written != hand["files"]:
        yield Difference("other files", f"{name}: {written}, not {hand['files']}")


def _judge_sharing(study, runs, said):
    """A warm-up is simulated once for each seed, or a warning says why not."""
    start = study.starts[0]
    is_plain = study.story in ("at once", "script", "a policy later") and len(study.starts) == 1
    if not is_plain or study.stops_early or "is quicker than to save" in said:
        return
    if study.holds != "nothing" or study.keeps == OUTSIDE:
        if "A warm-up is not shared" not in said:
            yield Difference("unshared warm-up is not named", said)
        return
    simulated = sum(run["steps_executed"] for run in runs)
    new_runs = len(runs)
    # The check takes one run from step 0. It takes a further one if a policy sets the old value.
    warm_ups = [REPLICATES, REPLICATES + 1]
    if study.story == "a policy later":
        new_runs = len(runs) * 2 // 3
        warm_ups = [1, 2]
    expected = [n * start + new_runs * (study.steps - start) for n in warm_ups]
    if simulated not in expected[: 1 if study.functions else 2]:
        yield Difference("warm-up is not shared", f"{simulated} steps, not {expected}: {said}")


def _judge_script(run, hand):
    script = Path("../script.py").absolute()
    script.write_text(call("replay", run["run_id"], "--script").out)
    done = subprocess.run([sys.executable, "-B", script], capture_output=True, text=True)
    numbers = json.loads(done.stdout.splitlines()[-1]) if not done.returncode else done.stderr
    if done.returncode or any(numbers[key] != hand["series"][-1][key] for key in ("cash", "level")):
        yield Difference("script gives other numbers", f"{numbers}, not {hand['series'][-1]}")


@contextmanager
def _interrupted(rng):
    """Let Ctrl-C or a full disk end a command at one of its first commits."""
    point = rng.choice(("commit.begin", "commit.rows", "commit.after"))
    wanted, is_ctrl_c, calls = rng.randint(1, 5), rng.random() < 0.5, itertools.count(1)

    def act(reached):
        if reached == point and next(calls) == wanted:
            raise (
                KeyboardInterrupt if is_ctrl_c else OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
            )

    fault_points.actions.append(act)
    try:
        yield
    finally:
        fault_points.actions.remove(act)
