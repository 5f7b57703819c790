"""Models with a planted hot line and a planted leak, and a project with git around them."""

import json
import subprocess
from pathlib import Path

from tests.support.commands.inline import call

FUNCTION = """\
import random

KEPT = []

def count_near(x, birds):
    return sum([abs(x - y) < 0.01 for y in birds])  # hot

def simulate(n=600, seed=0):
    rng = random.Random(seed)
    birds = [rng.random() for _ in range(n)]
    table = bytearray(8 * 2**20)  # held
    near = 0
    for x in birds:
        near += count_near(x, birds)
        KEPT.append(bytes(5000))  # leak
    return {"crowding": near / n, "size": len(table)}
"""
MESA = """\
import mesa

class Sheep(mesa.Agent):
    def step(self):
        self.grass = self.random.random()

class Wolf(mesa.Agent):
    def step(self):
        self.model.eaten = sum(sorted(self.model.tracks)[:5])  # hot

class Farm(mesa.Model):
    def __init__(self, seed=0):
        super().__init__(rng=seed)
        self.tracks, self.diary, self.eaten = [], [], 0.0
        Sheep(self), Wolf(self), Wolf(self), Wolf(self)
        self.datacollector = mesa.DataCollector({"eaten": "eaten"})

    def step(self):
        self.tracks += self.rng.random(200).tolist()
        self.diary.append(bytes(200_000))  # leak
        self.agents.do("step")
        self.datacollector.collect(self)
"""
SLEEPER = """\
import random, time

class Walk:
    def __init__(self, size={size}, seed=0):
        self.rng, self.x, self.t, self.size = random.Random(seed), 0.0, 0, size
        time.sleep({pause})

    def step(self):
        self.t += 1
        self.x += self.size * self.rng.random() {change}

    def metrics(self):
        return {{"t": self.t, "x": self.x}}
"""


def walk(pause=0.02, change="", size=1):
    """Return a model that sleeps, so that its time is the same on a busy machine."""
    return SLEEPER.format(pause=pause, change=change, size=size)


def line_of(source, mark):
    """Return the number of the line that ends in a comment."""
    return next(n for n, line in enumerate(source.split("\n"), 1) if line.endswith(f"# {mark}"))


def git(*arguments):
    """Run git in the current folder, and return its output."""
    who = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
    done = subprocess.run(["git", *who, *arguments], check=True, capture_output=True, text=True)
    return done.stdout


def commit(files):
    """Write files, and commit all that the current folder has."""
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)
    git("init", "--quiet")
    git("add", "--", *files)
    git("commit", "--quiet", "--allow-empty", "--message", "a version")


def benchmark(*arguments):
    """Return how `quorumlab benchmark` has ended, and its report if it wrote one."""
    output = Path.cwd().parent / "report.json"
    output.unlink(missing_ok=True)
    done = call("benchmark", "--tracking", "off", "--output", str(output), *arguments, columns=400)
    return done, json.loads(output.read_text()) if output.exists() else None


def profile(*arguments):
    """Return how `quorumlab profile` has ended, and its figures."""
    done = call("profile", "tracking=off", *arguments, columns=400)
    assert done.code == 0, done.err
    folder = Path(done.out.rpartition("reports  ")[2].strip())
    return done, json.loads((folder / "profile.json").read_text())
