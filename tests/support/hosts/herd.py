"""A Mesa model with a lambda reporter, paths and an output file, and its results by hand."""

import runpy
from collections import Counter
from contextlib import chdir

import quorumlab

MODEL = """
import os, time
from pathlib import Path
import mesa

class Herd(mesa.Model):
    def __init__(self, need=1, seed=None):
        super().__init__(seed=seed)
        self.need, self.weight = need, 0.0
        self.file = Path(f"herd-{need}-{seed}.txt").absolute()
        self.file.write_text("")
        self.datacollector = mesa.DataCollector({"weight": lambda model: model.weight})

    def step(self):
        self.weight += self.random.random() - self.need
        self.datacollector.collect(self)
        with self.file.open("a") as file:
            print(self.weight, file=file)
        if "SLURM_JOB_ID" in os.environ:  # a shell tells the test, so that this is no file of the run
            note = f"{os.uname().nodename} {self.file.name} {os.getpid()} {self.steps}"
            os.system(f"cd; echo {note} >> steps; test -e quick || sleep 0.3")
"""


class Herd:
    """Its steps are slow until `hurry` is called."""

    def __init__(self, hosts, n_steps, every=10):
        self._project, self._home, self._n_steps = hosts.project, hosts.folder / "home", n_steps
        (hosts.project / "herd.py").write_text(MODEL)
        self.arguments = f"--model herd.py:Herd simulation.steps={n_steps} checkpoint.every={every} check_seed=false"

    def hurry(self):
        (self._home / "quick").touch()

    def steps(self, host):
        """Return the steps that a host has executed."""
        file = self._home / "steps"
        rows = map(str.split, file.read_text().splitlines() if file.exists() else ())
        return [int(step) for place, *_, step in rows if place == host]

    def repeated(self, file):
        """Return how many steps each process of a run has taken that an earlier one had taken too."""
        seen, counts = set(), Counter()
        for host, own, pid, step in map(str.split, (self._home / "steps").read_text().splitlines()):
            if own == file:
                counts[host, pid] += step in seen
                seen.add(step)
        return list(counts.values())

    def expect_as_by_hand(self, name):
        """Return the files of the runs."""
        done, files = quorumlab.load(name, workspace=self._project / "workspace"), []
        assert (done.state, done.warnings) == ("finished", [])
        (self._home / "herd.py").write_text(MODEL)
        with chdir(self._home):
            for row in done.runs.to_dict("records"):
                model = runpy.run_path("herd.py")["Herd"](
                    row.get("parameters.need", 1), row["model_seed"]
                )
                for _ in range(self._n_steps):
                    model.step()
                assert row["weight"] == model.weight
                (written,) = (done.folder / "files").rglob(model.file.name)
                assert written.read_text() == model.file.read_text()
                files.append(model.file.name)
        return files
