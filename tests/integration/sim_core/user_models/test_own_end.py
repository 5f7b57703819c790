"""A model that has its own idea of when a run ends is not stepped past that without a word."""

import pytest

from tests.support.commands.inline import own_environment
from tests.support.commands.projects import command, write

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
        (RUN.format("for _ in range(self.days)"), 9, None),
        (RUN.format("while self.running"), 9, None),
        (RUN.format("for _ in range(self.days)"), None, "Model.run"),
        (
            RUN.format("self.day = 3\n            while self.day < 7"),
            7,
            "result (7 where the steps alone give 4)",
        ),
        ("done = property(lambda self: self.day >= 7)", 9, "`done` is true"),
        ("done = property(lambda self: self.day >= 7)", 7, None),
        ("def step(self): self.day += 1; return self.day < 7", 9, "returned a flag that is False"),
        ("def step(self): self.day += 1; return self.day >= 7", 9, "returned a flag that is True"),
        ("def step(self): self.day += 1; return self.day < 7", 7, None),
    ],
)
def test_own_end_is_asked_about(tmp_path, monkeypatch, code, steps, expected):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL.format(code)})
    with own_environment():
        done = command("m.py:Model", f"simulation.steps={steps or 'null'}")
    assert (done.code != 0, str(expected) in done.out + done.err) == (
        bool(expected),
        bool(expected),
    ), done


def test_metrics_that_draw_are_named(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write({"m.py": MODEL.format("def metrics(self): import random; return random.random()")})
    with own_environment():
        done = command("m.py:Model", "simulation.steps=3")
    assert "draws random numbers" in done.out + done.err
