"""Execute code with a release, each request in a fork, so that its libraries are imported once.

    python forking.py FOLDER MODULE

A request is a line of JSON on stdin, and its answer is a line with the exit code.
"""

import gc
import importlib
import json
import os
import sys

PRELOADED = (
    "hydra",
    "sqlmodel",
    "alembic.command",
    "pandas",
    "pyarrow.parquet",
    "scipy.stats",
)


def next_request():
    """Return a request in a new fork. The parent waits for it, and ends with its input."""
    for line in sys.stdin:
        if not (child := os.fork()):
            return json.loads(line)
        print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), flush=True)
    sys.exit()


def main(folder, module):
    sys.path[0] = folder
    assert importlib.import_module(module).__file__.startswith(folder)
    for name in PRELOADED:
        importlib.import_module(name)
    gc.freeze()
    request = next_request()
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    output = os.open(request["output"], os.O_WRONLY | os.O_APPEND)
    os.dup2(output, 1)
    os.dup2(output, 2)
    os.chdir(request["folder"])
    os.environ.update(request["variables"])
    sys.argv = ["quorumlab", *request["arguments"]]
    exec(request["code"], {"__name__": "__main__"})


if __name__ == "__main__":
    main(*sys.argv[1:])
