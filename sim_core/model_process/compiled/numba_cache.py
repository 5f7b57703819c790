"""Store the machine code of Numba's functions, and load it in later runs.

Each entry is one file, named by its key (`numba_key.py`), which appears whole or not at all. So processes
need no lock, and a kill leaves no damage. This replaces `cache=True` in the user's own code. Libraries that
ask for Numba's cache keep it.

Loading an entry leaves the process as compiling would. Compiling a function also compiles those that it
calls, with the values of that moment. So an entry lists these calls, and they are loaded with it.
A function that was compiled before one of its values changed keeps the old value. Its callers then get no key.

All this needs private interfaces, so it is installed only for `KNOWN_VERSIONS` of Numba.
"""

# ruff: noqa: SLF001

from __future__ import annotations

import itertools
import os
import pickle  # noqa: TID251
import time
from contextlib import suppress
from pathlib import Path
from typing import Any
from weakref import WeakKeyDictionary

from numba.core import bytecode, compiler, serialize, sigutils
from numba.core.caching import NullCache
from numba.core.compiler_lock import global_compiler_lock
from numba.core.registry import CPUDispatcher, cpu_target

from ..protocol import is_own_file
from .numba_key import EXTENSIONS, Key, Unhashable, is_of_numba

Call = tuple[Any, tuple[Any, ...]]
"""A dispatcher, and the types of its arguments."""


def install(folder: Path) -> None:
    """Let each function that Numba compiles for the CPU use the cache in a folder."""
    cache = MachineCode(folder)
    original = CPUDispatcher.compile

    def compile_or_load(dispatcher: Any, signature: Any) -> Any:
        with global_compiler_lock:
            return cache.compile(original, dispatcher, signature)

    CPUDispatcher.compile = compile_or_load
    _make_symbols_unique()
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(after_in_child=_make_symbols_unique)


def load_implementations() -> None:
    """Do what Numba does before its first compilation, which takes about a second."""
    cpu_target.target_context.refresh()
    with suppress(Unhashable):  # each key raises it again
        EXTENSIONS.stamps()


def _make_symbols_unique() -> None:
    """Give this process numbers of its own for the symbols of machine code.

    Each process counts from 1. Two closures of one function that different processes have compiled could
    thus have one symbol, and a third process would call the first for both.
    """
    bytecode.FunctionIdentity._unique_ids = itertools.count(
        (time.time_ns() << 22 | os.getpid()) << 22
    )


class MachineCode:
    """The cache, and what this process has compiled."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._compiled_with: WeakKeyDictionary[Any, set[str | None]] = WeakKeyDictionary()
        """The hashes that each dispatcher had when it compiled. None stands for an unknown one."""
        self._open: list[list[Call]] = []
        """The calls of each function that is being compiled."""

    def compile(self, original: Any, dispatcher: Any, signature: Any) -> Any:
        """Call Numba's `compile`, with an entry in place of the dispatcher's cache."""
        function = dispatcher.py_func
        arguments, result = sigutils.normalize_signature(signature)
        arguments = tuple(arguments)
        for calls in self._open:
            calls.append((dispatcher, arguments))
        if arguments in dispatcher.overloads or is_of_numba(function):
            return original(dispatcher, signature)
        usual = dispatcher._cache
        entry = self._entry(dispatcher, arguments, result)
        if isinstance(usual, NullCache) or is_own_file(function.__code__.co_filename):
            dispatcher._cache = entry or NullCache()
        self._open.append(entry.calls if entry else [])
        try:
            return original(dispatcher, signature)
        finally:
            self._open.pop()
            dispatcher._cache = usual

    def _entry(self, dispatcher: Any, arguments: tuple[Any, ...], result: Any) -> Entry | None:
        load_implementations()
        hashes = self._compiled_with.setdefault(dispatcher, set())
        try:
            key = Key(dispatcher)
            callees = {each: now for each, now in key.hashes.items() if each is not dispatcher}
            if any(self._compiled_with.get(each, {now}) != {now} for each, now in callees.items()):
                raise Unhashable
        except Unhashable:
            hashes.add(None)
            return None
        hashes.add(key.hashes[dispatcher])
        try:
            return Entry(self._folder / key.for_signature((arguments, result)), key)
        except Unhashable:
            return None


class Entry:
    """The machine code of one function for one signature. Numba calls it as the function's cache."""

    def __init__(self, file: Path, key: Key) -> None:
        self._file = file
        self._key = key
        self._callees = list(key.hashes)[:-1]
        self.calls: list[Call] = []

    def load_overload(self, _: Any, context: Any) -> Any:
        """Return the stored result of the compiler, or None."""
        try:
            content = self._file.read_bytes()
        except FileNotFoundError:
            return None
        calls, payload = pickle.loads(content)  # noqa: S301 - only this user can write to the folder
        for number, arguments in calls:
            callee = self._callees[number]
            if arguments not in callee.overloads:
                callee.compile(arguments)
        return compiler.CompileResult._rebuild(context, *payload)

    def save_overload(self, _: Any, result: Any) -> None:
        """Store a result of the compiler, unless it refers to objects of this process."""
        if result.objectmode or result.lifted or result.library.has_dynamic_globals:
            return
        calls = [
            (self._callees.index(callee), arguments)
            for callee, arguments in dict.fromkeys(self.calls)
            if callee in self._callees and arguments in callee.overloads
        ]
        try:
            self._key.for_signature([result.signature.return_type, *(each for _, each in calls)])
        except Unhashable:  # another process would not find these types
            return
        unfinished = self._file.with_suffix(f".{os.getpid()}")
        with suppress(OSError):  # the folder is full or was removed, so the next run compiles too
            self._file.parent.mkdir(mode=0o700, exist_ok=True)
            with unfinished.open("wb") as file:
                file.write(serialize.dumps((calls, result._reduce())))
                file.flush()
                os.fsync(file.fileno())
            unfinished.replace(self._file)
