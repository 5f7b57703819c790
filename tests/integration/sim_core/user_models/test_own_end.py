"""A model that has its own idea of when a run ends is not stepped past that without a word."""

import pytest

from tests.support.commands.inline import own_environment
from tests.support.commands.projects import run, write

MODEL = """
    class Model:
        days, day, running = 7, 0, True
        def step(self): self.day += 1
        def metrics(self): return self.day
        {}
"""
RUN = "def run(self):\n            {}: self.step()"


@pytest.mark.parametrize(
    ("code", "steps", "expected"),
    [
        (RUN.format("for _ in range(self.days)"), 9, "result (7 where the run has 9)"),
        (RUN.format("for _ in range(self.days)"), 7, None),
        (RUN.format("while self.day < 7"), 9, "result (7 where the run has 9)"),
        (RUN.format("while self.running"), 9, None),
        ("done = property(lambda self: self.day >= 7)", 9, "after `done` was true"),
        ("def step(self): self.day += 1; return self.day < 7", 9, "had returned False"),
        ("def step(self): self.day += 1; return self.day >= 7", 9, "had returned True"),
        ("def step(self): self.day += 1; return self.day < 7", 7, None),
        ("def metrics(self): import random; return random.random()", 3, "draws random numbers"),
    ],
)
def test_own_end_is_named(tmp_path, monkeypatch, code, steps, expected):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL.format(code)})
    with own_environment():
        found = run("m.py:Model", f"simulation.steps={steps}", "check_seed=true").findings.warnings
    assert [expected in text for text in found] == [True] * bool(expected)
