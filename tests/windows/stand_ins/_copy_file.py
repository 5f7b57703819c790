"""Replace `_winapi.CopyFile2`, which Wine 8 lacks. Like the original, it raises no event `open`.

The package `ctypes` is not imported, because a model's import of it must have its usual events.
"""

import _ctypes
import _winapi
import sys


class Kernel:
    _handle = _ctypes.LoadLibrary("kernel32")


class Function(_ctypes.CFuncPtr):
    _flags_ = _ctypes.FUNCFLAG_STDCALL | _ctypes.FUNCFLAG_USE_LASTERROR


COPY_FILE = Function(("CopyFileW", Kernel))


def copy_file(source, target, flags):
    sys.audit("_winapi.CopyFile2", source, target, flags)
    if not COPY_FILE(source, target, 0):
        code = _ctypes.get_last_error()
        raise OSError(None, _ctypes.FormatError(code), None, code)


_winapi.CopyFile2 = copy_file
