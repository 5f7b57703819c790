"""Execute the script of a run, and open the debugger if the run fails.

Usage: `python debugger.py SCRIPT`. This file runs in the model's Python interpreter, and needs only
the standard library.
"""

from __future__ import annotations

import bdb
import contextlib
import pdb  # noqa: T100
import sys
import traceback
from pathlib import Path
from typing import Any


def main(script: str) -> int:
    """Run the script. Return the exit code, which is 0 if the run ends without an exception."""
    if not getattr(sys.flags, "safe_path", False):
        del sys.path[0]  # our modules must not hide the user's
    namespace: dict[str, Any] = {"__name__": "run"}
    exec(compile(Path(script).read_bytes(), script, "exec"), namespace)  # noqa: S102
    namespace["capturing"] = contextlib.nullcontext  # captured output would hide pdb's prompt
    try:
        namespace["main"]()
    except bdb.BdbQuit:
        return 1
    except BaseException as error:  # noqa: BLE001 - Ctrl-C shows where a run hangs
        frames = error.__traceback__
        while (
            frames and frames.tb_next and frames.tb_frame.f_code.co_filename in (__file__, script)
        ):
            frames = frames.tb_next
        if (
            isinstance(error, SystemExit)
            and traceback.extract_tb(frames)[-1].filename == pdb.__file__
        ):
            return 1  # how Python 3.14 quits the debugger
        traceback.print_exception(type(error), error, frames)
        pdb.post_mortem(frames)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
