"""A worker of the shared Ray starts as a child of its command would."""

import subprocess
import sys

from quorumlab.tasks.executors.ray import command_environment

COMMAND = """
import os, pathlib, resource, runpy, sys
os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
resource.setrlimit(resource.RLIMIT_STACK, (3 * 2**20, resource.getrlimit(resource.RLIMIT_STACK)[1]))
runpy.run_path(sys.argv[1])["offer"](pathlib.Path("offer"), {}, 0)
print(flush=True)
sys.stdin.read()
"""
WORKER = (
    "import os, resource as r; print(len(os.sched_getaffinity(0)), r.getrlimit(r.RLIMIT_STACK)[0])"
)


def test_worker_gets_the_stack_and_the_processors_of_its_command(tmp_path):
    script, pipe = command_environment.__file__, subprocess.PIPE
    start = [sys.executable, "-c", COMMAND, script]
    with subprocess.Popen(start, cwd=tmp_path, stdin=pipe, stdout=pipe) as command:
        command.stdout.readline()
        found = subprocess.check_output(
            [sys.executable, "-I", script, "offer", "-c", WORKER], cwd=tmp_path
        )
    assert list(map(int, found.split())) == [1, 3 * 2**20]
