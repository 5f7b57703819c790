"""Windows opens some files for Python, with events of its own. `tests/windows` has the real calls."""

import pytest

from tests.support.commands.projects import command, results, write

READING = {
    "CopyFile2": "sys.audit('_winapi.CopyFile2', NAME, 'copy.txt', 8)",
    "CreateFile": "sys.audit('_winapi.CreateFile', NAME, 0x80000000, 7, 3, 0)",
    "startfile": "sys.audit('os.startfile', 'fit.bat', 'open')",
}
WRITING = {
    "CopyFile2": "sys.audit('_winapi.CopyFile2', 'm.py', {!r}, 8)",
    "CreateFile": "sys.audit('_winapi.CreateFile', {!r}, 0x40000000, 0, 2, 0)",
}


@pytest.mark.parametrize("call", READING)
def test_edit_of_a_file_that_was_read_repeats_the_run(call):
    model = f"import sys\nNAME = 'txt.etar'[::-1]\ndef f():\n    {READING[call]}\n    return 1"
    write({"m.py": model, "rate.txt": "2"})
    assert [results("m.py:f") for _ in range(2)] == [([1], 0), ([1], 1)]
    write({"rate.txt": "7"})
    assert results("m.py:f") == ([1], 0)


@pytest.mark.parametrize("call", WRITING)
def test_trial_stops_before_it_writes_a_shared_file(call, tmp_path_factory):
    shared = tmp_path_factory.mktemp("shared") / "thesis.txt"
    model = f"""
        import sys
        class Tank:
            done = False
            def step(self):
                {WRITING[call].format(str(shared))}
            def run(self):
                self.step()
            def metrics(self):
                return {{"y": 1}}
    """
    write({"m.py": model})
    assert f"it would change {shared}" in command("m.py:Tank", "simulation.steps=1").err
