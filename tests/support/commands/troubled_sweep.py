"""Follow a sweep of the troubled model with `status` and `logs` alone."""

import random
import re
import time

import pytest

import quorumlab
from tests.support.commands.inline import call
from tests.support.own_models.troubled import GROWS, HANGS, RAISES, SOURCE

SEEDS = [*range(100, 108), HANGS, RAISES, GROWS, *range(108, 137)]
QUICK = ("orchestrator=none", "tracking=off", "output.plots=false", "validation=off")


def follow_troubled_sweep(program, gate, *overrides):
    """Two workers execute 40 runs. `gate` is a folder that all of them see."""
    (program.folder / "pond.py").write_text(
        SOURCE.replace('gate=""', f"gate={str(gate)[::-1]!r}[::-1]")
    )
    sweep = program.start(
        *("run", "--model", "pond.py:Pond", "experiment.name=night", f"experiment.seeds={SEEDS}"),
        *("simulation.steps=10", "limits.memory_mb=600", "check_seed=false", *QUICK, *overrides),
    )

    def said(*arguments):
        return call(*arguments, "--workspace", str(program.workspace)).out

    def only_one_is_left():
        time.sleep(0.5)
        status = said("status", "night")
        assert sum(map(int, re.findall(r"runs: .*?(\d+) running", status))) <= 2
        return "2 failed, 37 finished, 1 running" in status and "1 executing, 0 waiting" in status

    program.wait_for(sweep, only_one_is_left)
    status = said("status", "night")
    (hung,) = re.findall(
        r"^(\w{12}) \(base\) on .* for \d+ \w+, at step 7 of 10", status, re.MULTILINE
    )
    failed = re.findall(r"^1 run failed: .* \(run (\w{12})\)$", status, re.MULTILINE)
    logs = {
        int(re.search(r"seed +(\d+)", text)[1]): text
        for text in (said("logs", run) for run in (hung, *failed))
    }
    source = program.folder / "pond.py"
    assert re.search(rf"{source}:2[34] in wait_for_solver: ", logs[HANGS]), logs[HANGS]
    assert "ArithmeticError: no convergence" in logs[RAISES]
    assert f"{source}:27 in diverge" in logs[RAISES]
    assert "more than limits.memory_mb=600" in logs[GROWS]
    assert " in hoard" in logs[GROWS]
    for seed, text in logs.items():
        assert f"\npond {seed} is filled\nsolving\n" in text
        assert "rate=0.1" in text
        assert "at step 7 of 10" in text.splitlines()[0]

    (gate / "open").touch()
    assert "quorumlab logs RUN" in " ".join(sweep.communicate()[1].split())
    results = quorumlab.load("night", workspace=program.workspace)
    runs = results.runs.set_index("model_seed")
    for seed in (RAISES, GROWS):
        kept = results.files(runs["run_id"][seed])["written/solver.txt"]
        assert kept.read_text() == f"residual of {seed}"
    for seed in set(SEEDS) - {RAISES, GROWS}:
        draws = random.Random(seed)
        assert runs["fish"][seed] == pytest.approx(101 + sum(draws.random() for _ in range(10)))
    assert (program.folder / "solver.txt").read_text() == f"residual of {HANGS}"
    assert not [path for path in program.workspace.glob("logs/running/**/*") if path.is_file()]
