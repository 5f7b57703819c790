"""The folders that are searched for configuration files.

These are the folders given on the command line, the project's `conf/` and the package's `conf/`.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path

from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.system.folders.project import project_folder

CONF = Path(__file__).resolve().parents[3] / "conf"
_folder_options: ContextVar[tuple[Path | None, Path | None]] = ContextVar(
    "named", default=(None, None)
)
_noted_files: ContextVar[set[Path]] = ContextVar("noted")


@contextmanager
def noting_files(files: set[Path]) -> Iterator[None]:
    """During the block, record in `files` which of the user's files a configuration uses."""
    token = _noted_files.set(files)
    try:
        yield
    finally:
        _noted_files.reset(token)


def note_file(file: Path) -> None:
    """Record that a configuration uses a file, if `noting_files` is active."""
    _noted_files.get(set()).add(Path(os.path.normpath(file.absolute())))


@contextmanager
def searching(config_path: Path | None = None, config_dir: Path | None = None) -> Iterator[None]:
    """During the block, change which folders are searched for configuration files.

    If `config_path` is given, it replaces the project's `conf/`. If `config_dir` is given, it is
    searched next.

    Raises:
        ConfigurationError: `config_path` or `config_dir` is not a folder.
    """
    for option, folder in (("--config-path", config_path), ("--config-dir", config_dir)):
        if folder is not None and not folder.expanduser().is_dir():
            raise ConfigurationError(f"{option} {folder}: there is no such folder")
    token = _folder_options.set((config_path, config_dir))
    try:
        yield
    finally:
        _folder_options.reset(token)


def own_folders() -> list[Path]:
    """Return the user's folders, in the order in which they are searched."""
    config_path, config_dir = _folder_options.get()
    named = filter(None, (config_path or project_folder() / "conf", config_dir))
    folders = dict.fromkeys(folder.expanduser().resolve() for folder in named)
    return [folder for folder in folders if folder != CONF and folder.is_dir()]


def is_config_path(folder: Path) -> bool:
    """Return whether `--config-path` names this folder."""
    config_path, _ = _folder_options.get()
    return config_path is not None and config_path.expanduser().resolve() == folder


def groups() -> list[str]:
    """Return the names of all Hydra config groups."""
    files = (file for folder in (*own_folders(), CONF) for file in folder.glob("*/*.yaml"))
    return sorted({file.parent.name for file in files} - {"hydra"})


def files_of(group: str) -> dict[str, Path]:
    """Return the file of each option of a config group. The user's files take precedence."""
    folders = reversed((*own_folders(), CONF))
    files = {file.stem: file for folder in folders for file in (folder / group).glob("*.yaml")}
    return dict(sorted(files.items()))


def in_project(file: Path) -> str:
    """Return a file's path for messages. A path inside the project is made relative to it."""
    project = project_folder().resolve()
    return file.relative_to(project).as_posix() if file.is_relative_to(project) else str(file)
