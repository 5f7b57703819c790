"""The files that a user wants in an archive, and those that must stay out."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from pathlib import Path

from quorumlab.sim_core.errors import UserError


@dataclass(frozen=True)
class Choices:
    """The absolute paths of `--include` and `--exclude`. Of two around a file, the closer counts."""

    included: Collection[Path] = ()
    excluded: Collection[Path] = ()

    def includes(self, path: Path) -> bool:
        """Return whether a file is to be packed, whatever it holds."""
        return _depth(path, self.included) > 0 and not self.excludes(path)

    def excludes(self, path: Path) -> bool:
        """Return whether a file is to be left out, under this name or one that links give it."""
        if not self.excluded:
            return False
        return _depth(path, self.excluded) > _depth(path, self.included) or _depth(
            _real(path), map(_real, self.excluded)
        ) > _depth(_real(path), map(_real, self.included))

    def check(self, folders: Collection[Path], workspace: Path, stored: Collection[Path]) -> None:
        """Check that each path is in a folder of the project, today or among the `stored` files.

        Raises:
            UserError: one is not, or it is both included and excluded.
        """
        for option, paths in (("--include", self.included), ("--exclude", self.excluded)):
            for path in paths:
                is_known = os.path.lexists(path) or any(p.is_relative_to(path) for p in stored)
                if not is_known or not _depth(path, folders):
                    raise UserError(
                        f"{option} {path}: there is no such file in the project {next(iter(folders))}. "
                        f"Name one file or folder, without patterns, and repeat {option} for more"
                    )
                if path in self.included and path in self.excluded:
                    raise UserError(f"{path} is named by --include and --exclude. Remove one")
        if inside := [path for path in self.excluded if path.is_relative_to(workspace)]:
            raise UserError(
                f"--exclude {inside[0]}: it is in the workspace, of which only the named experiments "
                "are packed. To leave out a file that runs wrote, name its place in the project"
            )


def _depth(path: Path, around: Iterable[Path]) -> int:
    return max((len(each.parts) for each in around if path.is_relative_to(each)), default=0)


def _real(path: Path) -> Path:
    return Path(os.path.realpath(path))
