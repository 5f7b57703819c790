"""A stopped sweep says what it keeps, and reports its failures once."""

import re
import signal

from tests.support.commands.program import Program

MODEL = """\
import os, time

def simulate(valves=1, speed=1, seed=0):
    while seed > 2 and not os.path.exists(os.environ["GO_ON"]):
        time.sleep(0.05)
    return {"flow": 10 * speed / valves + seed}
"""
SWEEP = (
    *(
        "run",
        "-m",
        "--model",
        "pump.py:simulate",
        "parameters.valves=0,1,2",
        "parameters.speed=1,2",
    ),
    *("experiment.name=pump", "experiment.seeds=[1,2,3]", "executor=inline", "check_seed=false"),
    *("orchestrator=none", "tracking=off", "validation=off", "output.plots=false"),
)


def test_advice_after_ctrl_c_gives_the_answer_so_far_and_continues(tmp_path):
    (project := tmp_path / "project").mkdir()
    (project / "pump.py").write_text(MODEL)
    program = Program(project, {"GO_ON": str(tmp_path / "go on"), "COLUMNS": "200"})
    running = program.start(*SWEEP)
    finished = "SELECT 1 FROM experimentrun WHERE steps_done > 0"
    program.wait_for(running, lambda: len(program.query(finished)) >= 4)
    running.send_signal(signal.SIGINT)
    said, _ = running.communicate(timeout=60)
    n_kept = len(program.query(finished))
    assert f"pump is stopped. {n_kept} of 18 runs are finished and kept" in said
    so_far, go_on = re.findall(r"(?m)^(?:so far|to continue) +\S*quorumlab (.*)", said)
    assert "flow" in program.run(*so_far.split()).stdout

    (tmp_path / "go on").touch()
    assert (
        f"12 of 18 runs finished ({n_kept} reused), 6 failed" in program.run(*go_on.split()).stdout
    )
    status = program.run("status", "pump").stdout
    assert status.count("ZeroDivisionError") == 1
    assert "6 runs failed at 2 points with valves 0: ZeroDivisionError" in status


def test_trials_that_are_still_to_come_have_not_failed(tmp_path):
    (project := tmp_path / "project").mkdir()
    (project / "m.py").write_text(
        "import time\ndef f(a=1.0, seed=0):\n    time.sleep(0 if a == 1 else 600)\n    return {'y': seed % 7}"
    )
    program = Program(project, {"COLUMNS": "300"})
    search = "optimise.metric=y:lower", "optimise.factors={parameters.a: {low: 0, high: 4}}"
    settings = "experiment.name=e", "experiment.replicates=1", *SWEEP[-6:]
    running = program.start("optimise", "--model", "m.py:f", *search, *settings)
    finished = "SELECT 1 FROM experimentrun WHERE steps_done > 0"
    program.wait_for(running, lambda: bool(program.query(finished)))
    running.send_signal(signal.SIGINT)
    running.communicate(timeout=60)
    said = program.run("compare", "e").stdout
    assert "Nothing better than the start was found in 1 trial" in said
    assert "failed" not in said
