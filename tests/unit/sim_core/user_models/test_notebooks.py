"""A notebook becomes the script that gives the same results, or is refused."""

from __future__ import annotations

import json
from typing import Any

import pytest

from quorumlab.sim_core.model_process.calling.notebooks import python_of
from quorumlab.sim_core.model_process.protocol import Unusable


def notebook(*cells: str, **metadata: Any) -> bytes:
    code = [{"cell_type": "code", "source": cell.splitlines(keepends=True)} for cell in cells]
    title = {"cell_type": "markdown", "source": "# Ward"}
    return json.dumps({"cells": [title, *code], "metadata": metadata}).encode()


@pytest.mark.parametrize(
    "cells",
    [
        ["%matplotlib inline\n%load_ext autoreload\nx = 1", "", "x?\n??x"],
        ["!pip install 'simpy\nx = 1", "pip install simpy", "!{sys.executable} -m pip install a"],
        ["%pip install a \\\n  b\r\nx = 1"],
        ["try:\n    import absent\nexcept ImportError:\n    !pip install absent\nx = 1"],
        ["\n%%time\n%%capture\nx = 1", "%%html\n<b>it's</b>"],
        ["if True:\n    %time x = 1"],
        ["x = %time abs(-1)"],
        ["x = (7\n% 2)", "x = x \\\n% 2", "assert (x\n!= 2)"],
        ["# it's (\nx = '''\n%run a\n!b\n'''.count('%run')  # why?"],
        ["get_ipython().run_line_magic('matplotlib', 'inline')\nx = 1"],
        ["get_ipython().run_cell_magic('time', '', 'x = 1')", "get_ipython().system('pip list')"],
        ["x = 1", "from __future__ import (\n  annotations)\ny: Absent = 2"],
        ["  x = 2\n  x -= 1"],
    ],
)
def test_cells_run_without_jupyter(cells):
    names: dict[str, Any] = {}
    exec(compile(python_of(notebook(*cells), "a.ipynb"), "a", "exec", dont_inherit=True), names)
    assert names["x"] == 1


@pytest.mark.parametrize(
    "cell",
    [
        "%run other.py",
        "%timeit step()",
        "%%bash\nls",
        "!rm a",
        "!pip install a && make",
        "files = !ls",
        "%time !make",
        "get_ipython().run_line_magic('cd', 'data')",
        "get_ipython().system(command)",
        "if x:",
        "await x",
    ],
)
def test_refusals_name_the_cell(cell):
    with pytest.raises(Unusable, match=r"a\.ipynb, cell 3"):
        python_of(notebook("x = 1", cell), "a.ipynb")


def test_format_3():
    cell = {"cell_type": "code", "language": "python", "input": ["x = 1\n", "y = 2"]}
    content = json.dumps({"worksheets": [{"cells": [cell]}]}).encode()
    assert python_of(content, "a.ipynb") == "# cell 1\nx = 1\ny = 2\n"


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (notebook("x <- 1", kernelspec={"language": "R"}), "in R, not in Python"),
        (notebook(), "no code cells"),
        (b"[]", "not a notebook"),
        (b"<html>", "not a notebook"),
    ],
)
def test_other_files_are_refused(content, message):
    with pytest.raises(Unusable, match=message):
        python_of(content, "a.ipynb")


def test_skipped_cells_do_not_run_and_captured_output_is_hidden(capsys):
    content = json.loads(
        notebook(
            "x = 2",
            "x = 100",
            "print(x)",
            "%%capture\nprint(99)",
            "%%capture --no-stdout\nprint(3)",
        )
    )
    content["cells"][2]["metadata"] = {"tags": ["skip-execution"]}
    exec(python_of(json.dumps(content).encode(), "a.ipynb"), {})
    assert capsys.readouterr().out == "2\n3\n"
