"""A compiled library completes its file only when the program ends."""

import subprocess

from tests.support.commands.program import Program
from tests.support.commands.projects import SETTINGS
from tests.support.own_models.mesa_examples import environment_with_mesa


def test_hdf5_file_that_the_model_leaves_open_is_readable(package_index, tmp_path):
    python = environment_with_mesa(tmp_path / "venv", "h5py")
    program = Program(tmp_path / "project")
    program.folder.mkdir()
    (program.folder / "m.py").write_text("""
import h5py
class Sim:
    def __init__(self):
        self.me, self.t = self, 0
        self.x = h5py.File("trace.h5", "w").create_dataset("x", (5,), "i8")
    def step(self):
        self.t += 1
        self.x[self.t - 1] = self.t
    def metrics(self):
        return {"t": self.t}
""")
    done = program.run(
        "run", "--model", "m.py:Sim", "--python", str(python), *SETTINGS, "simulation.steps=5"
    )
    assert done.returncode == 0, done.stderr
    read = [python, "-c", "import h5py; print(h5py.File('trace.h5')['x'][:])"]
    assert subprocess.check_output(read, cwd=program.folder, text=True) == "[1 2 3 4 5]\n"
