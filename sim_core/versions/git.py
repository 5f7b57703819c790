"""What git knows about a project. Everything works without git."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Collection
from pathlib import Path

from pathspec import GitIgnoreSpec

from quorumlab.sim_core.errors import ConfigurationError


def commit_of(folder: Path, needed: Collection[str] = ()) -> tuple[str | None, bool]:
    """Return the commit of a folder, if any, and whether its tracked files, or `needed` ones, differ."""
    commit = _git(folder, "rev-parse", "--verify", "--quiet", "HEAD")
    if not commit or not _is_in_repository(folder):
        return None, False
    if _git(folder, "status", "--porcelain", "--untracked-files=no", "."):
        return commit.strip(), True
    tracked = (_git(folder, "ls-files", "-z") or "").split("\0") if needed else ()
    return commit.strip(), not set(needed) <= set(tracked)


def tracked_in(folder: Path, commit: str | None) -> set[str] | None:
    """Return the files that git tracks, and those of a commit that are gone. None without git."""
    if not folder.is_dir() or not _is_in_repository(folder):
        return None
    if (today := _git(folder, "ls-files", "-z", "--recurse-submodules")) is None:
        return None
    then = commit and _git(folder, "ls-tree", "-rz", "--name-only", "--end-of-options", commit)
    gone = (name for name in (then or "").split("\0") if not (folder / name).exists())
    return {*today.split("\0"), *gone} - {""}


def ignored_among(folder: Path, names: Collection[str]) -> set[str]:
    """Return the files that git ignores, or would ignore if the folder were a repository."""
    if _is_in_repository(folder):
        listed = _git(folder, "check-ignore", "-z", "--stdin", given="\0".join(names))
        if listed is not None:
            return set(listed.split("\0")) - {""}
    ignored: set[str] = set()
    for parent in {parent for name in names for parent in Path(name).parents}:
        rules = folder / parent / ".gitignore"
        if rules.is_file():
            spec = GitIgnoreSpec.from_lines(rules.read_text("utf-8", "replace").splitlines())
            inside = (name for name in names if Path(name).is_relative_to(parent))
            ignored |= {name for name in inside if spec.match_file(Path(name).relative_to(parent))}
    return ignored


def commit_named(folder: Path, revision: str) -> str | None:
    """Return the commit that a branch, a tag or an expression such as `HEAD~2` names, if any."""
    if not _is_in_repository(folder):
        return None
    found = _git(
        folder, "rev-parse", "--verify", "--quiet", "--end-of-options", f"{revision}^{{commit}}"
    )
    return (found or "").strip() or None


def files_at_commit(folder: Path, commit: str) -> dict[str, str]:
    """Return git's mode of each file that a commit has below a folder."""
    entries = (line.partition("\t") for line in _lines(folder, "ls-tree", "-rz", commit))
    return {name: about.partition(" ")[0] for about, _, name in entries}


def changed_since(folder: Path, commit: str) -> set[str]:
    """Return the tracked files below a folder that may differ from a commit, or that only one has."""
    return set(_lines(folder, "diff-index", "-z", "--name-only", "--relative", commit, "--"))


def content_at_commit(folder: Path, commit: str, name: str) -> bytes:
    """Return a file of a commit as a checkout would write it, such as with its line ends.

    Raises:
        ConfigurationError: git cannot give it.
    """
    return os.fsencode(_answer(folder, "cat-file", "--filters", f"{commit}:./{name}"))


def _lines(folder: Path, *arguments: str) -> list[str]:
    return list(filter(None, _answer(folder, *arguments).split("\0")))


def _answer(folder: Path, *arguments: str) -> str:
    if (output := _git(folder, *arguments)) is None:
        command = " ".join(["git", *arguments])
        raise ConfigurationError(f"`{command}` fails in {folder}", advice="Run it there to see why")
    return output


def _is_in_repository(folder: Path) -> bool:
    """Return whether a folder is in a repository that does not ignore it as a whole."""
    return (folder / ".git").exists() or _git(folder, "check-ignore", ".") == ""


def _git(folder: Path, *arguments: str, given: str = "") -> str | None:
    """Return git's output, or None if there is no git or no repository."""
    if (git := shutil.which("git")) is None:
        return None
    command = [git, "--no-optional-locks", "-c", "core.fsmonitor=false", *arguments]
    done = subprocess.run(  # noqa: S603 - fixed arguments
        command, cwd=folder, input=os.fsencode(given), capture_output=True, check=False
    )
    return os.fsdecode(done.stdout) if done.returncode in (0, 1) else None
