"""Notice all by which a Python process can depend on a file, and when that cannot be told.

This runs before a user's script, so it imports no module that the script's folder could replace.
"""

# ruff: noqa: PTH100, PTH118, PTH119, PTH120, SLF001
# The hooks run for every file that is touched, and must be quick and never raise

from __future__ import annotations

import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any, NoReturn

PATH, TREE, MODULE, IMPORTS_FROM = "path", "tree", "module", "imports from"
"""A file or the existence of a folder; a folder with all in it; a module's name; where one is sought."""
UNSEEN, CALLS_PYTHON, STARTED = "unseen", "calls Python", "started"
"""Code that may open files unnoticed; the call of another Python; that such a one is watched."""
USES = frozenset((PATH, TREE, MODULE, IMPORTS_FROM, UNSEEN, CALLS_PYTHON, STARTED))
OPEN_THROUGH_PYTHON = (
    *("numpy.", "scipy.", "pandas.", "sklearn.", "statsmodels.", "threadpoolctl."),
    *("numba.", "llvmlite.", "matplotlib.", "contourpy.", "kiwisolver.", "PIL._imaging."),
    *("yaml.", "pydantic_core.", "markupsafe.", "charset_normalizer.", "coverage."),
)
"""Libraries whose compiled code leaves it to Python to open a user's files."""
LOADED_BY_PANDAS = ("pyarrow.lib", "pyarrow._compute")
"""The readers that pandas calls are in other modules of PyArrow."""
OPEN_BY_THEMSELVES = ("_dbm.", "_gdbm.", "_tkinter.", "scipy.io._fast_matrix_market.")
STARTS_A_PROGRAM = ("os.system", "os.exec", "os.spawn", "os.posix_spawn")
CALLS_COMPILED_CODE = ("ctypes.dlopen", "ctypes.dlsym", "sqlite3.connect")
NEEDS_A_PATH = ("os.chdir", "os.chmod", "os.mkdir", "os.remove", "os.truncate", "os.utime")
NEEDS_A_TREE = ("os.link", "os.rename", "os.rmdir")
EVENTS = frozenset(
    ("open", "import", "os.listdir", "os.scandir", "os.symlink", "subprocess.Popen")
).union(STARTS_A_PROGRAM, CALLS_COMPILED_CODE, NEEDS_A_PATH, NEEDS_A_TREE)
SEARCH_FOR_MODULES = (
    *("_frozen_importlib_external", "importlib._bootstrap_external"),
    *("importlib.metadata", "importlib_metadata"),
)
PASS_CALLS_ON = ("os", "posixpath", "genericpath", "glob", "pathlib", "ctypes", "subprocess")
STARTUP = os.path.dirname(__file__)
WORKER = os.path.dirname(STARTUP)
STANDARD_FOLDER = os.path.dirname(os.__file__)
STANDARD_MODULES = getattr(sys, "stdlib_module_names", ())
_stat = os.stat


class Use:
    """Passes on what this process uses, as a kind and a name."""

    def __init__(self, note: Callable[[str, str], None], is_own: Callable[[str], bool]) -> None:
        """`is_own` tells whether a path may belong to the project."""
        self._note, self._is_own = note, is_own

    def install(self) -> None:
        """Start watching."""
        sys.addaudithook(self._audit)
        for name in ("stat", "lstat", "access", "readlink"):  # they raise no audit event
            original = getattr(os, name)
            setattr(os, name, watched := _Watched(original, self._asking).call)
            for group in ("fd", "dir_fd", "follow_symlinks", "effective_ids"):
                if original in (functions := getattr(os, f"supports_{group}")):
                    functions.add(watched)
        finder = sys.modules["_frozen_importlib_external"].FileFinder
        find_spec = finder.find_spec

        def finding(searcher: Any, fullname: str, target: Any = None) -> Any:
            self._importing(searcher.path, fullname)
            return find_spec(searcher, fullname, target)

        finder.find_spec = finding
        sys.path_hooks.insert(0, self._adding_to_search)
        for entry in sys.path:
            self._path(IMPORTS_FROM, entry)

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event not in EVENTS:  # such as each call of `id`
            return
        if event == "open":
            self._opening(arguments[0], arguments[2])
        elif event == "import":
            if _may_open_files(arguments[0], arguments[1]):
                self._note(UNSEEN, arguments[0])
        elif event in ("os.listdir", "os.scandir"):
            frame = _caller(sys._getframe().f_back)
            if _module_of(frame) not in SEARCH_FOR_MODULES and not _is_of_the_worker(frame):
                self._path(TREE, arguments[0] or ".")
        elif event in NEEDS_A_PATH:
            self._path(PATH, arguments[0])
        elif event in NEEDS_A_TREE:
            self._path(TREE, arguments[0])
        elif event == "os.symlink":
            folder = os.path.dirname(os.fsdecode(arguments[1]))
            self._path(TREE, os.path.join(folder, os.fsdecode(arguments[0])))
        elif event == "subprocess.Popen":
            is_watched = arguments[3] is None or _keeps_watch(arguments[3])
            self._note(CALLS_PYTHON if is_watched and _is_python(arguments[1]) else UNSEEN, event)
        elif event in STARTS_A_PROGRAM:
            if _module_of(sys._getframe().f_back) != "subprocess":  # which has its own event
                self._note(UNSEEN, event)
        elif event in CALLS_COMPILED_CODE and arguments[0] is not None:
            caller = _module_of(_caller(sys._getframe().f_back))
            if not f"{caller}.".startswith(OPEN_THROUGH_PYTHON):
                self._note(UNSEEN, event)

    def _opening(self, file: Any, flags: int) -> None:
        """Note a file unless its content is discarded. An open folder gives access to all in it."""
        if not flags & os.O_TRUNC or not flags & os.O_CREAT or flags & os.O_EXCL:
            self._path(TREE if _is_folder(file) else PATH, file)

    def _asking(self, file: Any, frame: Any) -> None:
        if not _is_of_the_worker(_caller(frame)):
            self._path(PATH, file)

    def _importing(self, folder: str, module: str) -> None:
        is_own = self._path(IMPORTS_FROM, folder)
        package, _, name = module.rpartition(".")
        if (is_own or not package) and name not in STANDARD_MODULES:  # those always count
            self._note(MODULE, name)

    def _adding_to_search(self, entry: str) -> NoReturn:
        """Note a place to import from, also if it does not exist. Leave it to the next hook."""
        self._path(IMPORTS_FROM, entry)
        raise ImportError

    def _path(self, kind: str, file: Any) -> bool:
        """Note a path if it may belong to the project, and return whether it may."""
        if not isinstance(file, (str, bytes, os.PathLike)):  # a descriptor: its opening was noted
            return False
        path = os.path.abspath(os.fsdecode(file))
        if is_own := self._is_own(path):
            folder, is_cached, name = path.rpartition("/__pycache__/")
            self._note(kind, f"{folder}/{name.partition('.')[0]}.py" if is_cached else path)
        return is_own


class _Watched:
    """A function of `os` that tells about a path. Like the original, `call` binds to no class."""

    def __init__(self, original: Any, asking: Callable[[Any, Any], None]) -> None:
        self._original, self._asking = original, asking

    def call(self, path: Any, *arguments: Any, **options: Any) -> Any:
        self._asking(path, sys._getframe().f_back)
        return self._original(path, *arguments, **options)


def _may_open_files(module: str, compiled_file: str | None) -> bool:
    """Return whether an imported module may open files without Python."""
    if f"{module}.".startswith(OPEN_BY_THEMSELVES):
        return True
    if not compiled_file:
        return False
    if "-packages/" not in compiled_file:
        return not compiled_file.startswith(STANDARD_FOLDER)
    is_for_pandas = module in LOADED_BY_PANDAS and "pandas" in sys.modules
    is_python = module.endswith("__mypyc")
    return not (is_for_pandas or is_python or f"{module}.".startswith(OPEN_THROUGH_PYTHON))


def _is_python(arguments: Any) -> bool:
    """Return whether a command only starts Python: no pipe, pattern or option that ends the watch.

    >>> _is_python(["/bin/sh", "-c", 'python3 -u sim.py --rate=0.5 "${QUORUMLAB_0}"'])
    True
    >>> [_is_python(["/bin/sh", "-c", c]) for c in ("python a.py < b", "python -I a.py", "R a.R")]
    [False, False, False]
    """
    words = [os.fsdecode(word) for word in arguments]
    if words[:2] == ["/bin/sh", "-c"] and len(words) == 3:
        first, *rest = words[2].split("${QUORUMLAB_")  # the variables that hold parameters
        text = first + "".join(part.partition("}")[2] for part in rest)
        if not all(letter.isalnum() or letter in " _@%+=:,./-'\"" for letter in text):
            return False
        words = text.split()
    if not words or os.path.basename(words[0]).rstrip("0123456789.") != "python":
        return False
    script = next((word for word in words[1:] if word not in ("-u", "-B", "-O")), "-")
    return "=" not in words[0] and (script in ("-m", "-c") or script.lstrip("'\"")[:1] != "-")


def _keeps_watch(environment: Any) -> bool:
    names = ("PYTHONPATH", "QUORUMLAB_JOURNAL")
    return all(environment.get(name) == os.environ.get(name) for name in names)


def _is_folder(file: Any) -> bool:
    try:
        return _stat(file).st_mode & 0o170000 == 0o040000
    except (OSError, ValueError, TypeError):  # the model's own call reports it
        return False


def _caller(frame: Any) -> Any:
    while frame and _module_of(frame).partition(".")[0] in PASS_CALLS_ON:
        frame = frame.f_back
    return frame


def _module_of(frame: Any) -> str:
    return str(frame.f_globals.get("__name__")) if frame else ""


def _is_of_the_worker(frame: Any) -> bool:
    return bool(frame) and frame.f_code.co_filename.startswith(WORKER)
