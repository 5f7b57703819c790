"""Keep runs apart without a fork: the libraries stay loaded, and the model's own modules do not.

Windows has no fork, and on macOS a fork is not safe. A new interpreter for each run would import Mesa
again, which takes seconds. But nearly all that a model remembers is in its own modules, such as a counter
in the class of its agents. So the server executes each run itself, and `clean_up` then does what the end
of a process would do:

1. It forgets the model's own modules. The next run imports them again (`PythonModel._prepare`).
2. It restores the working folder, the variables, the import path, the streams and the log handlers, and
   the settings of NumPy, Matplotlib and `decimal`.
3. It collects the garbage, which closes the files that the model has left open.

Some things cannot be undone: a thread, a child of `multiprocessing`, an exit handler, or a file that is
still open. After such a run, the server ends as the model's own program would, and the next run gets a
new server. That costs only time.

What a run has changed in a library cannot be undone either. If `library_changes` sees that, all later runs
get new interpreters. `user_models/library_check.py` looks for the changes that cannot be seen.
"""

from __future__ import annotations

import atexit
import gc
import os
import sys
import traceback
import warnings
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from . import opened
from .calling.loading import forget, is_own_module
from .ending import files_being_written, flush_files, freeze_objects
from .hooks import before_call, counters_of_mesa, when_imported
from .late_imports import PARTS_OF_NUMPY, Project
from .libraries import AT_START
from .library_changes import LibraryChanges
from .protocol import is_own_file
from .python_model import PythonModel

if TYPE_CHECKING:
    from .ending import Files
    from .python_script import PythonScript

STREAMS = ("stdin", "stdout", "stderr")


class Reimport:
    """The state in which each run finds the server."""

    def __init__(self, model: PythonModel | PythonScript, own: list[str], files: Files) -> None:
        """Start after the import that has described the model.

        Args:
            model: The model.
            own: The modules that this import has found to be the model's own.
            files: The files that were open for writing before this import.
        """
        self._model = model
        self._own = set(own)
        self._files = files
        self._libraries = set(AT_START)
        self._main = sys.modules["__main__"]
        self._variables = dict(os.environ)
        self._path = list(sys.path)
        self._arguments = list(sys.argv)
        self._of_numpy: tuple[Any, Any] | None = None
        when_imported("numpy", self._note_numpy)
        self._streams = {name: getattr(sys, f"__{name}__") for name in STREAMS}
        self._filters = list(warnings.filters)
        self._recursion_limit = sys.getrecursionlimit()
        self._sought_elsewhere: set[str] = set()
        self._changes = LibraryChanges(getattr(model, "module_name", ""))
        atexit._clear()  # noqa: SLF001 - as in a fork, they belong to no run
        before_call(atexit, "register", self._note_exit_handler)
        self.is_usable = self.clean_up()
        """False if runs need new interpreters, because the model cannot be imported again here."""
        self._changes.take_as_unchanged(self._libraries)
        sys.meta_path.insert(0, self)

    def clean_up(self) -> bool:
        """Undo what a run has done to this process. Return whether another run can follow it."""
        if self._model.has_exit_handlers or _has_threads_or_children():
            return False
        flush_files()
        self._restore_surroundings()
        self._restore_libraries()
        _remove_log_handlers()
        counters_of_mesa().clear()
        if isinstance(self._model, PythonModel):
            self._model.drop_import()
        new = sys.modules.keys() - self._libraries
        own = {name for name in new if self._is_own(name)}
        for name in own:
            forget(name)
        gc.collect()
        self._libraries |= new - own
        freeze_objects()  # or each collection would look through the libraries and their caches
        return files_being_written() <= self._files

    def library_change(self) -> str | None:
        """Return a variable that a run has changed in a library. No run may then share this process."""
        imported = min(self._sought_elsewhere & self._libraries, default=None)
        change = imported or self._changes.first_change(self._libraries)
        self.is_usable = change is None
        return change

    def find_spec(self, name: str, *_: Any, **__: Any) -> None:
        """Note a late import that could depend on the run, since the library may remember what it finds.

        A later run may also set a variable and then expect to be the first to import the library. The
        rule of `late_imports` decides whether the project can do that.
        """
        frames = traceback.walk_stack(sys._getframe().f_back)  # noqa: SLF001
        files = [f.f_code.co_filename for f, _ in frames if "importlib" not in f.f_code.co_filename]
        if name in self._libraries or not any(map(is_own_file, files)):
            return
        is_direct = is_own_file(files[0]) and name not in PARTS_OF_NUMPY
        if self._has_other_surroundings() or (is_direct and self._is_late_import(name)):
            self._sought_elsewhere.add(name)

    def _is_late_import(self, name: str) -> bool:
        """The model's own modules are imported in each run, and say nothing."""
        return name not in self._own and self._may_set_variables

    @cached_property
    def _may_set_variables(self) -> bool:
        with opened.unnoticed():
            return bool(Project(is_import_shared=False).obstacle)

    def _is_own(self, name: str) -> bool:
        """An installed model's package counts too, with the modules that a run imports late."""
        return name in self._own or name.rpartition(".")[0] in self._own or is_own_module(name)

    def _has_other_surroundings(self) -> bool:
        try:
            is_elsewhere = Path.cwd() != self._model.folder
        except FileNotFoundError:  # the run has removed its folder
            return True
        return is_elsewhere or os.environ != self._variables or not {*sys.path} <= {*self._path}

    def _restore_surroundings(self) -> None:
        os.chdir(self._model.folder)
        if os.environ != self._variables:
            for name in os.environ.keys() - self._variables.keys():
                del os.environ[name]
            os.environ.update(self._variables)
        sys.path[:] = self._path
        sys.argv = list(self._arguments)
        sys.modules["__main__"] = self._main
        vars(sys).update(self._streams)
        sys.setrecursionlimit(self._recursion_limit)
        warnings.resetwarnings()  # this also forgets which warnings were shown
        warnings.filters[:] = self._filters  # type: ignore[index]

    def _note_numpy(self, numpy: Any) -> None:
        if hasattr(numpy, "geterr"):  # and not a user's module of that name
            self._of_numpy = numpy.geterr(), numpy.get_printoptions()

    def _restore_libraries(self) -> None:
        if self._of_numpy is not None:
            sys.modules["numpy"].seterr(**self._of_numpy[0])
            sys.modules["numpy"].set_printoptions(**self._of_numpy[1])
        if pyplot := sys.modules.get("matplotlib.pyplot"):
            pyplot.close("all")  # or the next run would draw into this one's figure
            sys.modules["matplotlib"].rc_file_defaults()
        if hasattr(decimal := sys.modules.get("decimal"), "DefaultContext"):
            decimal.setcontext(decimal.DefaultContext.copy())  # type: ignore[union-attr]

    def _note_exit_handler(self, *_: object, **__: object) -> None:
        caller = sys._getframe(2)  # noqa: SLF001
        name = caller.f_globals.get("__name__")
        if name in self._own or is_own_file(caller.f_code.co_filename):
            self._model.has_exit_handlers = True


def _has_threads_or_children() -> bool:
    """Return whether the model is still at work. A library's daemon, such as that of tqdm, may stay."""
    multiprocessing = sys.modules.get("multiprocessing")
    if multiprocessing is not None and multiprocessing.active_children():
        return True
    threading = sys.modules.get("threading")
    threads = set(threading.enumerate()) - {threading.main_thread()} if threading else ()
    return any(not thread.daemon or not _is_of_a_library(thread) for thread in threads)


def _is_of_a_library(thread: Any) -> bool:
    code = getattr(getattr(thread, "_target", None) or thread.run, "__code__", None)
    return code is not None and not is_own_file(code.co_filename)


def _remove_log_handlers() -> None:
    """Let the next run set up its logging. Otherwise it would log each line twice, or to a removed file."""
    if logging := sys.modules.get("logging"):
        for logger in (logging.root, *logging.root.manager.loggerDict.values()):
            for handler in list(getattr(logger, "handlers", ())):
                if isinstance(handler, logging.StreamHandler):
                    logger.removeHandler(handler)
                    handler.close()
        logging.root.setLevel(logging.WARNING)
        logging.disable(logging.NOTSET)
