"""The user's files: a folder `project`, and a folder `outside` beside it. No link leads further."""

import shutil
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import NamedTuple


class File(NamedTuple):
    mode: int = 0o644
    text: str | None = None
    """By default a text with the path, so that each file can be found by its content."""


class Folder(NamedTuple):
    mode: int = 0o755


class Link(NamedTuple):
    target: str


class Database(NamedTuple):
    journal_mode: str
    has_journal: bool = False


def _files(*names):
    return dict.fromkeys(names, File())


ALWAYS = {
    "out": Folder(),
    **_files("data/input.txt", "data/spare.txt", "data/inbox.txt", "data/old.txt"),
    **_files("../outside/a/value.txt", "../outside/a/only a.txt", "../outside/single.txt"),
    **_files("../outside/b/value.txt", "../outside/b/notes.txt", "../outside/b/raw/day1.csv"),
}
USUAL = {
    "nested folders": {
        "data/empty": Folder(),
        **_files("data/deep/er/still.txt", "data/batch/1.txt", "data/batch/more/2.txt"),
        **_files("data/stale/1.txt", "data/stale/more/2.txt", "data/local/value.txt"),
    },
    "hidden files": _files(".env", "data/.settings", "data/.cache/entry", "results/.state"),
    "odd names": _files("data/two words/ü (1).txt", "data/-n", "data/[a]*.txt", "data/it's"),
    "documents": _files("README.md", "data/figure.png", "data/run.log", "out/earlier.txt"),
    "modes": {
        "data/tool.sh": File(0o755, "#!/bin/sh\necho tool\n"),
        "data/locked.txt": File(0o444),
        "data/secret.txt": File(0o600),
        "data/own": Folder(0o700),
        "results/private.txt": File(0o600),
        "results/raw.csv": File(0o444),
        "results/final.csv": File(0o444),
    },
    "earlier results": {
        **_files("results/summary.txt", "results/history.log", "work/left.txt"),
        "results/count.txt": File(text="7\n"),
        "results/fixed.txt": File(text="ten digits\n"),
    },
    "links inside": {
        **_files("data/first/value.txt", "data/second/value.txt", "data/second/more.txt"),
        **_files("results/monday.txt", "results/day 1/kept.txt"),
        "data/alias.txt": Link("input.txt"),
        "data/latest": Link("first"),
        "data/chosen": Link("first"),
        "data/broken": Link("nowhere"),
        "results/current.txt": Link("monday.txt"),
        "results/today": Link("day 1"),
    },
    "links outside": {
        "set": Link("../outside/a"),
        "store": Link("../outside/b"),
        "data/far.txt": Link("../../outside/single.txt"),
        "data/notes.txt": Link("../../outside/b/notes.txt"),
        "data/unused": Link("../../outside/b"),
        "data/view/all": Link("../../../outside/b"),
        "data/absolute": Link("{tree}/outside/a"),
    },
}
CONTENTS = USUAL | {
    "database": {"tables/plain.db": Database("delete"), "tables/rows.db": Database("delete")},
    "WAL database": {"tables/wal.db": Database("wal"), "tables/wal rows.db": Database("wal")},
    "database with a journal": {"tables/busy.db": Database("wal", has_journal=True)},
    "own module": {"visitors.py": File(text="SEEN = []\n")},
    "source file": _files("kernel.c"),
    "large file": {"data/large.bin": File(text="large file\n" * 2**20)},
    "many files": _files(*(f"data/very many/{n % 2}/{n}.csv" for n in range(2_100))),
}


def build(tree, contents, sources):
    """Write a project with these contents and these texts, by their file names."""
    entries = ALWAYS | {name: File(text=text) for name, text in sources.items()}
    for content in contents:
        entries |= CONTENTS[content]
    for name, entry in entries.items():
        path = tree / "project" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        match entry:
            case File(mode, text):
                path.write_text(text or f"the user's {name}\n", "utf-8")
                path.chmod(mode)
            case Folder(mode):
                path.mkdir(mode)
            case Link(target):
                path.symlink_to(target.format(tree=tree))
            case Database():
                _write_database(path, entry)


def _write_database(path, entry):
    live = path.with_name("live") if entry.has_journal else path
    with closing(sqlite3.connect(live, isolation_level=None)) as database:
        database.execute("pragma synchronous=off")
        database.execute(f"pragma journal_mode={entry.journal_mode}")
        database.execute("create table t(x)")
        database.execute("insert into t values (?)", [path.name])
        if entry.has_journal:  # as a program leaves it that still runs, or was killed
            shutil.copy(live, path)
            shutil.copy(f"{live}-wal", f"{path}-wal")
    if entry.has_journal:
        Path(live).unlink()
