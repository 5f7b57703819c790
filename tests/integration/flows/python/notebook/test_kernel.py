"""A model from cells, in a real Jupyter kernel."""

import zipfile
from contextlib import contextmanager

import psutil
import pytest
from jupyter_client.manager import start_new_kernel

from tests.support.commands.program import Program
from tests.support.hosts.network import wait_until

CELLS = """
import os, random, time
import quorumlab

RATES, UNREAD, NAMES = {"gain": 1}, "for my eyes", {"a", "b", "c", "d"}
QUICK = "tracking=off", "validation=off", "output.plots=false", "executor.num_cpus=1", "check_seed=false"

class Saver:
    def earn(self, rng):
        return RATES["gain"] * rng.randrange(100) + len(NAMES)

class Miser(Saver):
    def earn(self, rng):
        return 2 * super().earn(rng)

class Town:
    def __init__(self, kind=Saver, seed=None):
        self.agent, self.rng, self.money, self._n = kind(), random.Random(seed), 0, 0

    def step(self):
        self._n += 1
        if self._n == 15 and (sign := os.environ.get("STUCK")):
            os.symlink(str(os.getpid()), sign)
            time.sleep(600)
        self.money += self.agent.earn(self.rng)

def by_hand(kind, seed):
    town = Town(kind, seed)
    for _ in range(20):
        town.step()
    return town.money

def sweep(*more):
    grid = {"kind": [Saver, Miser], "seed": [3, 4]}
    done = quorumlab.run(*QUICK, *more, model=Town, parameters=grid, steps=20, name="towns")
    assert list(done.runs["money"]) == [by_hand(k, s) for k in grid["kind"] for s in grid["seed"]]
    return done
"""


class Kernel:
    def __init__(self, manager, client):
        self.manager, self.client = manager, client

    def run(self, cell, after_output=lambda _: None):
        """Return the kinds of a cell's outputs, and their last contents."""
        shown = []

        def keep(message):
            kind, content = message["msg_type"], message["content"]
            if kind == "update_display_data":
                shown[0] = "display_data", content
            elif kind not in ("status", "execute_input"):
                shown.append((kind, content))
            after_output(content)

        self.client.execute_interactive(cell, output_hook=keep, timeout=300, stop_on_error=False)
        return shown

    def line(self, cell):
        shown = self.run(cell)
        assert [kind for kind, _ in shown] == ["display_data"], shown[1:]
        return shown[0][1]["data"]["text/plain"]


@contextmanager
def kernel_in(folder):
    folder.mkdir(exist_ok=True)
    manager, client = start_new_kernel(cwd=str(folder))
    try:
        kernel = Kernel(manager, client)
        assert kernel.run(CELLS) == []
        yield kernel
    finally:
        client.stop_channels()
        manager.shutdown_kernel()


def test_edits_give_new_results_and_a_restart_the_old_ones(tmp_path):
    with kernel_in(folder := tmp_path / "project") as kernel:
        assert "(0 reused)" in kernel.line("first = sweep()")
        assert "Town_from_cells.py changed" in kernel.line("RATES['gain'] = 50; sweep();")
        assert "(0 reused)" in kernel.line("class Miser(Saver): pass\nsweep('executor=inline');")
        (_, chart), *_ = kernel.run("first.plot().properties(title='Mine')")
        assert "Mine" in chart["data"]["image/svg+xml"]
        assert "text/html" not in chart["data"]
        ((_, error),) = kernel.run("quorumlab.run(model=Town, parameters={'knid': 1})")
        assert len(error["traceback"]) == 1
        assert "kind" in error["evalue"]
    with kernel_in(folder) as kernel:
        (_, progress), (_, results) = kernel.run("UNREAD += '!'; sweep()")
        assert "(4 reused)" in progress["data"]["text/plain"]
        assert "money" not in progress["data"]["text/plain"].partition("towns against")[0]
        assert "money" in results["data"]["text/html"]
    (folder / "Town_from_cells.py").unlink()
    made = Program(folder).run("archive", "towns", "../towns.zip")
    assert made.returncode == 0, made.stderr
    with zipfile.ZipFile(tmp_path / "towns.zip") as archive:
        assert not any(b"for my eyes" in archive.read(name) for name in archive.namelist())
    again = Program(tmp_path).run("reproduce", "towns.zip", "elsewhere", "--yes")
    assert again.returncode == 0, again.stdout + again.stderr


@pytest.mark.nightly
@pytest.mark.parametrize("executor", ["processes", "ray_local"])
def test_an_interrupted_sweep_goes_on_from_its_checkpoint(tmp_path, executor):
    sign, interrupted = tmp_path / "stuck", []
    call = f"sweep('checkpoint.every=5', 'output.tables=false', 'executor={executor}');"

    def interrupt(content):
        if sign.is_symlink() and 'value="0.125"' in str(content) and not interrupted:
            interrupted.append(kernel.manager.interrupt_kernel())

    with kernel_in(tmp_path / "project") as kernel:
        _, (_, error) = kernel.run(f"os.environ['STUCK'] = {str(sign)!r}; {call}", interrupt)
        assert "Run the cell again" in error["traceback"][0]
        wait_until(lambda: not psutil.pid_exists(int(sign.readlink().name)))
        ((_, shown),) = kernel.run(f"del os.environ['STUCK']; {call}")
        assert "80 steps (10 already done)" in shown["data"]["text/html"]
