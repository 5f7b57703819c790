"""Execute the script of a run, and open the debugger where it fails: `python debugger.py SCRIPT`.

It runs in the model's Python, and needs only the standard library.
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
    """Return 0 if the run ends without an error."""
    if not getattr(sys.flags, "safe_path", False):
        del sys.path[0]  # our modules must not hide the user's
    names: dict[str, Any] = {"__name__": "run"}
    exec(compile(Path(script).read_bytes(), script, "exec"), names)  # noqa: S102
    names["capturing"] = contextlib.nullcontext  # it would hide the prompt
    try:
        names["main"]()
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
