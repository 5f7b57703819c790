"""Models with a large state, and the memory of a command that runs one."""

import time
from contextlib import suppress

import numpy as np
import psutil

FIELD = """
import pathlib
import numpy as np
class Field:
    def __init__(self, mb=6, is_noise=True):
        numbers, n = np.random.default_rng(5), mb * 125_000
        self.cells = numbers.random(n) if is_noise else numbers.integers(4, size=n)
        self.itself, self.diary = self, pathlib.Path('diary.txt').absolute()
        self.diary.write_text('')
    def step(self):
        self.cells += 1
        self.diary.write_text(self.diary.read_text() + 'x')
    def metrics(self):
        return {'x': float(self.cells.sum()) + len(self.diary.read_text())}
"""
PROGRAM = """
import base64, json, random, sys, zlib
for line in sys.stdin:
    request = json.loads(line)
    resume = request['resume'] or {'step': 0}
    state = base64.b64decode(resume['state']) if resume['step'] else random.Random(5).randbytes(5_000_000)
    for step in range(resume['step'] + 1, request['steps'] + 1):
        state = state[1:]
        answer = {'checkpoint': base64.b64encode(state).decode()} if step % 4 == 0 else {}
        answer |= {'step': step, 'metrics': {'x': zlib.crc32(state)}, 'done': step == request['steps']}
        print(json.dumps(answer), flush=True)
"""


def field_by_hand(steps, mb=6):
    cells = np.random.default_rng(5).random(mb * 125_000)
    for _ in range(steps):
        cells += 1
    return float(cells.sum()) + steps


def peak_mb(process):
    """Return the peak RSS of a command, summed over its processes. Shared pages count in each."""
    peak, top = 0, psutil.Process(process.pid)
    while process.poll() is None:
        with suppress(psutil.Error):
            family = (top, *top.children(recursive=True))
            peak = max(peak, sum(each.memory_info().rss for each in family))
        time.sleep(0.03)
    said = process.communicate()
    assert process.returncode == 0, said
    return peak / 1e6
