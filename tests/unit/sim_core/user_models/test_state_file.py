"""A large state comes back as it was, wherever its pieces end."""

import base64
import io
import json
import pickle  # noqa: TID251
import random
import tracemalloc
from pathlib import Path

import numpy as np
import pytest

from quorumlab.sim_core.model_process.checkpoints import (
    pickling,
    relocation,
    state_file,
)
from quorumlab.sim_core.model_process.checkpoints.obstacles import Obstacle
from quorumlab.sim_core.model_process.kinds import program_lines
from quorumlab.sim_core.model_process.protocol import Unusable
from tests.support.own_models.pickles import dumps, loads

THEN, NOW = {"copy": "copy-aaaa", "root": "/p"}, {"copy": "copy-bbbb", "root": "/p"}
NOISE = random.Random(1).randbytes(1000)


@pytest.fixture
def file(tmp_path, monkeypatch):
    """Return the state's file, with tiny pieces."""
    monkeypatch.setenv("QUORUMLAB_COPY", json.dumps({"top": str(tmp_path)}))
    for module in (state_file, program_lines):
        monkeypatch.setattr(module, "MAX_SMALL_BYTES", 100)
    monkeypatch.setattr(program_lines, "PIECE_BYTES", 7)
    (tmp_path / "__pycache__").mkdir()
    return tmp_path / "__pycache__" / "state"


def test_large_arrays_keep_values_layout_and_views():
    grid = np.arange(6000).reshape(10, 20, 30).copy()
    kinds = (">f8", "M8[D]", "U5", "?", "O", "c16", "i1,f8", np.dtypes.StringDType())
    arrays = [grid, grid[2:, ::3], grid.T, np.asfortranarray(grid), np.array("x" * 2000)]
    arrays += [*map(grid.astype, kinds), np.ma.masked_less(grid.T.copy("F"), 9)]
    copies = loads(dumps(arrays, []))
    for array, copy in zip(arrays, copies, strict=True):
        assert (copy.dtype, copy.strides) == (array.dtype, array.strides)
        assert copy.tolist() == array.tolist()
    assert copies[0].flags.owndata
    assert copies[1].base is copies[0]


@pytest.mark.parametrize(
    "make",
    [
        lambda: np.ones(2**22),
        lambda: [np.ones(2**14) for _ in range(256)],
        lambda: bytearray(2**25),
    ],
)
def test_saving_makes_no_copy_and_loading_makes_one(file, make):
    value, writer = make(), state_file.StateWriter()
    tracemalloc.start()
    try:
        pickling.dump(value, writer, [])
        writer.finish()
        assert tracemalloc.get_traced_memory()[1] < 0.2 * 2**25
        with file.open("rb") as saved:
            pickling.load(io.BufferedReader(relocation.Relocated(saved, THEN, NOW)))
        assert tracemalloc.get_traced_memory()[1] < 1.2 * 2**25
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("size", [1, 4, 9, 50])
def test_paths_are_corrected_across_pieces(size, monkeypatch):
    monkeypatch.setattr(relocation, "PIECE_BYTES", size)
    content = b"copy-aaaa/x," * 20
    assert relocation.Relocated(io.BytesIO(content), THEN, NOW).read() == b"copy-bbbb/x," * 20
    with pytest.raises(Unusable, match="has moved"):
        relocation.Relocated(io.BytesIO(content), THEN, NOW | {"root": "/q"}).read()


def test_limit_counts_compressed_bytes(file, monkeypatch):
    monkeypatch.setattr(state_file, "MAX_BYTES", 900)
    state_file.StateWriter().write(bytes(9000))
    with pytest.raises(Obstacle, match="after compression"):
        state_file.StateWriter().write(NOISE)
    output = io.BytesIO(b'{"checkpoint": "%s", "step": 3}\n' % base64.b64encode(NOISE * 2))
    line = program_lines.read_line(output)
    assert (json.loads(line.text)["step"], bool(line.obstacle), file.exists()) == (3, True, False)


@pytest.mark.parametrize("size", range(0, 1000, 37))
def test_checkpoint_of_a_program_is_read_with_any_escapes(file, size):
    state = base64.encodebytes(NOISE[:size]).decode()
    text = json.dumps({"metrics": {"checkpoint": "a"}, "checkpoint": state, "step": 3})
    text = text.replace("/", r"\/").replace("+", r"\u002B").replace("=", r"\u003d")
    output = io.BytesIO(f"{text}\nnext\n".encode())
    line = program_lines.read_line(output)
    found = json.loads(line.text)
    small = base64.b64decode(found.pop("checkpoint"))
    assert (file.read_bytes() if size > 100 else small) == NOISE[:size]
    assert (found, output.read()) == ({"metrics": {"checkpoint": "a"}, "step": 3}, b"next\n")


@pytest.mark.parametrize("end", [b"", b"\n{}\n", b'A"}\n'])
def test_incomplete_checkpoint_is_an_error(file, end):
    with pytest.raises(Unusable, match="checkpoint"):
        program_lines.read_line(io.BytesIO(b'{"checkpoint": "' + b"A" * 400 + end))


def on_another_host(value, parent):
    then = {"copy": "copy-aaaa", "parent": "/t/n1", "root": "/t/n1/p"}
    now = {"copy": "copy-bbbb", "parent": parent, "root": f"{parent}/p"}
    pickling.dump(value, saved := io.BytesIO(), [])
    saved.seek(0)
    with relocation.relocated(saved, then, now) as file:
        return pickling.load(file)


@pytest.mark.parametrize("parent", ["/t/n2", "/s", "/scratch/é" + "x" * 300])
def test_paths_lead_into_the_copy_on_another_host(parent):
    def state(path):
        return [path, Path(path), {path: f"see {path}".encode()}, [*range(70_000)], NOISE, path]

    old, new = "/t/n1/copy-aaaa/p/m.py", f"{parent}/copy-bbbb/p/m.py"
    maker = eval(compile("lambda: lambda: 7", old, "eval"))
    array, maker, *rest = on_another_host([np.arange(9_000), maker, *state(old)], parent)
    assert rest == state(new)
    assert (maker()(), maker().__code__.co_filename) == (7, new)
    assert list(array) == [*range(9_000)]


def test_a_path_in_binary_data_is_refused_and_a_relative_one_is_kept():
    with pytest.raises(Unusable, match="Keep relative paths"):
        on_another_host(pickle.dumps("/t/n1/copy-aaaa/p/out"), "/longer")
    assert pickle.loads(on_another_host(pickle.dumps("out"), "/longer")) == "out"
