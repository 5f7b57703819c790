"""Run compiled models without quorumlab and without a cache. Each line of input names a folder and a program.

This interpreter starts Numba's compiler, which takes longer than a model, and never sees a model itself.
Each program gets a fork of it. The answer is the fork's exit code, and its output is in `printed.txt`.
"""

import gc
import json
import os
import runpy
import sys

import numba


def main():
    numba.njit(lambda x: x + 1.0)(1.0)
    gc.freeze()  # or each fork would copy all memory
    for line in sys.stdin:
        folder, arguments = json.loads(line)
        child = os.fork()
        if child == 0:
            os.chdir(folder)
            os.dup2(os.open("printed.txt", os.O_WRONLY | os.O_CREAT), 1)
            sys.path.insert(0, folder)
            sys.argv = arguments
            runpy.run_path(arguments[0], run_name="__main__")
            sys.stdout.flush()
            os._exit(0)
        print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), flush=True)


if __name__ == "__main__":
    main()
