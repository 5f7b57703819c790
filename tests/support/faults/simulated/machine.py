"""A machine whose processes die, stop and meet errors as a seed says, in one thread and without real time.

Each thread of a simulated process is a greenlet. It gives way only where it waits, or has an effect on a disk, a
database or a server: there `Machine.at` decides what happens. The same seed gives the same course of events.
"""

from __future__ import annotations

import errno
import math
import os
import queue
import random
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from pathlib import Path
from typing import Any

from greenlet import getcurrent, greenlet

STEP = 0.001
"""Seconds that an effect takes."""
ENDLESS = 20_000
"""Effects after which a schedule counts as endless."""
PLACES = ("BEGIN", "COMMIT", "SELECT", "MLflow", "worker", ("write", "fsync", "rename"), "unlink")
"""Kinds of effects. Half of the schedules have all their faults at one kind."""
FOCUS = 8
"""Factor by which faults are more likely there."""


class Killed(BaseException):
    """Unwinds threads of dead processes once everything has been checked."""


class Process:
    """Something that can be killed: its threads never go on, and its connections are closed."""

    def __init__(self, name: str) -> None:
        self.name, self.is_alive, self.was_interrupted = name, True, False
        self.wakes = 0.0
        """When it goes on, after a stop."""
        self.at_death: list[Callable[[], None]] = []
        self.main: Thread | None = None
        """Thread that gets a Ctrl-C."""

    def kill(self) -> None:
        self.is_alive = False
        while self.at_death:
            self.at_death.pop()()


class Thread:
    """A thread of a process, which has to be given the processor."""

    def __init__(self, machine: Machine, process: Process, work: Callable[[], Any]) -> None:
        self.process, self.is_done = process, False
        self.is_ready: Callable[[], bool] = lambda: True
        self.until = 0.0
        self.is_interrupted = False
        self.place = "its start"
        """Where it was last."""
        self._machine = machine
        self.greenlet = greenlet(lambda: self._run(work), parent=machine.scheduler)

    def _run(self, work: Callable[[], Any]) -> None:
        try:
            work()
        except Killed:
            pass
        except BaseException as error:  # noqa: BLE001 - raised by `Machine.run`
            if self.process.is_alive:
                self._machine.fail(f"{self.process.name}: a thread ended", error)
        self.is_done = True


class Machine:
    """Processes, and what happens to them."""

    def __init__(self, seed: int | None) -> None:
        """Decide by the seed how much goes wrong, and what; None: nothing does."""
        numbers = self.numbers = random.Random(seed or 0)
        self.scheduler = getcurrent()
        self.threads: list[Thread] = []
        self.current: Thread | None = None
        self.now, self.shift, self.n_effects = 0.0, 0.0, 0
        self.is_fatal = bool(seed) and seed % 8 == 3
        """Whether steep runs kill their worker; otherwise they raise an error."""
        self.has_broken_locks = bool(seed) and seed % 5 in (1, 2)
        """Whether commands take each other for dead, so that only epochs keep them apart."""
        self.n_deaths = 0
        self.n_steps = 0
        """Steps that workers have simulated."""
        self.planned: dict[int, str] = {}
        """Faults by the number of the effect that they precede, besides the random ones."""
        self.story: list[str] = []
        """What went wrong, in order."""
        self.failure: BaseException | None = None
        quiet = seed is None
        self.n_faults_left = 0 if quiet else numbers.randint(1, 12)
        self.rates = {
            what: 0.0 if quiet else numbers.choice(rates)
            for what, rates in {
                "kill": (0, 0.005, 0.02, 0.1),
                "power": (0, 0, 0.002, 0.01),
                "error": (0, 0.01, 0.05),
                "stop": (0, 0.005, 0.03),
                "clock": (0, 0, 0.01),
                "Ctrl-C": (0, 0, 0.01),
            }.items()
        }
        self.focus = numbers.choice(PLACES) if numbers.random() < 0.5 else ""
        self.switching = 0.0 if quiet else numbers.choice((0.02, 0.2, 0.6))
        self.at_power_loss: list[Callable[[], None]] = []

    def fail(self, text: str, error: BaseException) -> None:
        """Note the first thing that must not happen."""
        if self.failure is None:
            error.add_note(text)
            self.failure = error

    # What threads do

    def start(self, work: Callable[[], Any], process: Process | None = None) -> Thread:
        """Start a thread, by default in the process that is at work."""
        if process is None:
            assert self.current is not None
            process = self.current.process
        thread = Thread(self, process, work)
        self.threads.append(thread)
        process.main = process.main or thread
        return thread

    def give_way(self) -> None:
        """Let others go on; return when it is this thread's turn again."""
        me = self.current
        self.scheduler.switch()
        self.expect_alive()
        me.is_ready = lambda: True
        if me.is_interrupted:
            me.is_interrupted = False
            raise KeyboardInterrupt

    def expect_alive(self) -> None:
        if self.current is None or not self.current.process.is_alive:
            raise Killed

    def wait(self, until: Callable[[], bool], seconds: float | None = None) -> bool:
        """Wait for something, or at most so many seconds; return whether it has come."""
        self.expect_alive()
        me = self.current
        assert me is not None
        if until():
            return True
        me.is_ready, me.until = until, self.now + (math.inf if seconds is None else seconds)
        self.give_way()
        return until()

    def sleep(self, seconds: float) -> None:
        self.wait(lambda: False, seconds)

    def at(self, place: str, *errors: Callable[[], BaseException]) -> None:
        """Say that an effect comes next. Instead of it, there may be one of these errors, or worse."""
        if self.current is None:  # what is checked at the end
            return
        self.expect_alive()
        self.now += STEP
        self.n_effects += 1
        self.current.place = place
        process, chance = self.current.process, self.numbers.random()
        if self.n_effects in self.planned:
            self._inject(self.planned[self.n_effects], process, errors)
        elif self.n_faults_left and place.startswith(self.focus):
            chance /= FOCUS if self.focus else 1
            for what, rate in self.rates.items():
                if chance < rate and (what != "error" or errors):
                    self.n_faults_left -= 1
                    self._inject(what, process, errors)
                    return
                chance -= rate
        if self.numbers.random() < self.switching:
            self.give_way()

    def _inject(self, what: str, process: Process, errors: Any) -> None:
        self.story.append(f"{self.now:.3f} {process.name}: {what} at {self.current.place}")
        if what == "error":
            make_error = self.numbers.choice(errors)
            raise make_error()
        if what == "clock":
            self.shift += self.numbers.uniform(-100, 100)
        elif what == "Ctrl-C" and not process.was_interrupted:  # a second one kills
            process.was_interrupted = process.main.is_interrupted = True
            process.main.until = self.now
        elif what == "stop":
            process.wakes = self.now + self.numbers.choice((1, 50, 1_000))
        else:
            dying = {t.process for t in self.threads} if what == "power" else {process}
            for each in dying:
                each.kill()
            if what == "power":
                for lose in self.at_power_loss:
                    lose()
        self.give_way()

    # The scheduler

    def run(self) -> None:
        """Let threads take turns until none is left. Raise the first thing that must not happen."""
        while self.failure is None:
            alive = [t for t in self.threads if t.process.is_alive and not t.is_done]
            if not alive:
                self.current = None
                return
            awake = [t for t in alive if t.process.wakes <= self.now]
            ready = [t for t in awake if t.until <= self.now or t.is_ready()]
            if not ready:
                self.now = min(
                    max(t.process.wakes, self.now if t.is_ready() else t.until) for t in alive
                )
                if self.now == math.inf:
                    places = "; ".join(t.place for t in alive)
                    self.fail(places, AssertionError("threads wait for each other"))
                continue
            self.current = self.numbers.choice(ready)
            self.current.greenlet.switch()
            if self.n_effects > ENDLESS:
                self.fail("endless", AssertionError("this schedule does not end"))
        raise self.failure

    def unwind(self) -> None:
        """End the threads of dead processes."""
        for process in {t.process for t in self.threads}:
            process.kill()
        for thread in self.threads:
            self.current = thread
            while thread.greenlet:
                thread.greenlet.throw(Killed)
        self.current = None


class Disk:
    """Files in one folder. What was not synchronised is lost with the power, wholly or in part."""

    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self.files: dict[str, File] = {}
        self.safe_files: dict[str, File] = {}
        """As the folder was when it was last synchronised."""
        machine.at_power_loss.append(self.lose)

    def at(self, place: str) -> None:
        self.machine.at(
            place,
            *(lambda c=code: OSError(c, os.strerror(c)) for code in (errno.ENOSPC, errno.EIO)),
        )

    def lose(self) -> None:
        """Lose power: each file and each name is as it was, or as it became."""
        numbers = self.machine.numbers
        kept = {}
        for name in sorted(self.files.keys() | self.safe_files.keys()):
            file = numbers.choice((self.files.get(name), self.safe_files.get(name)))
            if file is not None:
                kept[name] = file
                if not file.is_safe:
                    file.content = file.content[: numbers.randint(0, len(file.content))]
        self.files, self.safe_files = kept, dict(kept)


class File:
    """Content of a file; also the handle with which it is written."""

    def __init__(self, disk: Disk) -> None:
        self.disk, self.content, self.is_safe = disk, b"", False
        self._buffer = b""

    def __enter__(self) -> File:
        return self

    def __exit__(self, *_: object) -> None:
        self.flush()

    def writelines(self, parts: Iterator[bytes]) -> None:
        for part in parts:
            self.content += self._buffer + part[: len(part) // 2]
            self._buffer = part[len(part) // 2 :]
            self.disk.at("write")

    def flush(self) -> None:
        if self._buffer:
            self.content, self._buffer, self.is_safe = self.content + self._buffer, b"", False

    def fileno(self) -> File:
        return self


class Reader:
    """A file that is read."""

    def __init__(self, content: bytes) -> None:
        self.content, self.place = content, 0

    def __enter__(self) -> Reader:
        return self

    def __exit__(self, *_: object) -> None:
        pass

    def seek(self, place: int) -> None:
        self.place = place

    def read(self, n: int) -> bytes:
        return self.content[self.place : self.place + n]


class DiskPath:
    """Stands for the `pathlib.Path` of the folder, or of a file in it."""

    parent = Path("/simulated")
    """The workspace, which has no other files."""

    def __init__(self, disk: Disk, name: str = "") -> None:
        self.disk, self.name = disk, name

    def __truediv__(self, name: str) -> DiskPath:
        return DiskPath(self.disk, name)

    def __str__(self) -> str:
        return f"disk/{self.name}"

    def mkdir(self, **_: object) -> None:
        pass

    def is_dir(self) -> bool:
        return True

    def iterdir(self) -> list[DiskPath]:
        self.disk.at("list")
        return [DiskPath(self.disk, name) for name in self.disk.files]

    def open(self, mode: str) -> File | Reader:
        self.disk.at(f"open {mode}")
        if mode == "rb":
            if self.name not in self.disk.files:
                raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT))
            return Reader(self.disk.files[self.name].content)
        self.disk.files[self.name] = File(self.disk)
        return self.disk.files[self.name]

    def replace(self, target: DiskPath) -> None:
        self.disk.at("rename")
        if self.name not in self.disk.files:
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT))
        self.disk.files[target.name] = self.disk.files.pop(self.name)

    def unlink(self) -> None:
        self.disk.at("unlink")
        self.disk.files.pop(self.name, None)


class DiskSystem:
    """Stands for the module `os` where it synchronises files and folders."""

    @staticmethod
    def fsync(opened: File | Disk) -> None:
        if isinstance(opened, File):
            opened.disk.at("fsync")
            opened.is_safe = True
        else:
            opened.at("fsync of the folder")
            opened.safe_files = dict(opened.files)


class Clock:
    """Stands for the module `time`."""

    def __init__(self, machine: Callable[[], Machine]) -> None:
        self._machine = machine

    def time(self) -> float:
        machine = self._machine()
        return 1.7e9 + machine.now + machine.shift

    def monotonic(self) -> float:
        return self._machine().now

    perf_counter = monotonic

    def sleep(self, seconds: float) -> None:
        self._machine().sleep(seconds)


class Threads:
    """Stands for the modules `threading` and `queue`, and for `concurrent.futures.Future`."""

    def __init__(self, machine: Callable[[], Machine]) -> None:
        class Waiting:
            def __enter__(self) -> None:
                pass

            def __exit__(self, *_: object) -> None:
                pass

            def notify_all(self) -> None:
                pass

            def wait_for(self, until: Callable[[], Any], seconds: float | None = None) -> bool:
                return machine().wait(lambda: bool(until()), seconds)

        class Lock:
            is_held = False

            def __enter__(self) -> None:
                machine().wait(lambda: not self.is_held)
                self.is_held = True

            def __exit__(self, *_: object) -> None:
                self.is_held = False

        class Started:
            def __init__(self, target: Callable[[], None], **_: object) -> None:
                self._target = target

            def start(self) -> None:
                self._thread = machine().start(self._target)

            def join(self) -> None:
                machine().wait(lambda: self._thread.is_done)

        class Awaited(Future[Any]):
            def result(self, timeout: float | None = None) -> Any:
                if not machine().wait(self.done, timeout):
                    raise TimeoutError
                return super().result(0)

        class Queue:
            def __init__(self) -> None:
                self._items: list[Any] = []

            def put(self, item: Any) -> None:
                self._items.append(item)

            def get(self, timeout: float) -> Any:
                if not machine().wait(lambda: bool(self._items), timeout):
                    raise queue.Empty
                return self._items.pop(0)

        self.Condition, self.Lock, self.Thread, self.Future = Waiting, Lock, Started, Awaited
        self.SimpleQueue, self.Empty = Queue, queue.Empty
