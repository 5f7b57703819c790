"""What Hatch does besides copying files. A wheel never depends on the links in `package/`."""

from __future__ import annotations

import shutil
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

FINDER = "sim_core/compat/finder.py"
NO_LINKS = (
    "{link} is not a symbolic link, so this clone cannot be installed in place. Either install a "
    "copy, with `pip install .`, or restore the links: "
    "git config core.symlinks true && git checkout -- deployments/package"
)


class Hook(BuildHookInterface[Any]):
    """Adds the module that `quorumlab_old_imports.pth` loads."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Refuse an editable installation without links, and copy the finder under its second name."""
        link = Path(self.root, "deployments/package/quorumlab/sim_core")
        if version == "editable" and not link.is_dir():
            raise RuntimeError(NO_LINKS.format(link=link))
        self._folder = tempfile.TemporaryDirectory()
        copy = shutil.copy(
            Path(self.root, FINDER), self._folder.name
        )  # Hatch takes a file only once
        added = build_data["force_include_editable" if version == "editable" else "force_include"]
        added[copy] = "_quorumlab_old_imports.py"
        pth = Path(self.root, "deployments/package/quorumlab_old_imports.pth")
        added[str(pth)] = pth.name
        if version != "editable":
            added[str(Path(self.root, "prefect.yaml"))] = "quorumlab/prefect.yaml"
            added[str(Path(self.root, "deployments/work_pool.json"))] = "quorumlab/work_pool.json"

    def finalize(self, *_: Any) -> None:
        """Remove the copy."""
        self._folder.cleanup()
