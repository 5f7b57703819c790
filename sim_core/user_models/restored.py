"""Tell the stored results that an earlier release may have got from an incomplete checkpoint.

Releases up to 0.6.0 lost some state of a model at a checkpoint (`model_process/checkpoints/earlier_format.py`).
As in `misread.py`, the run keys stay, and each result is judged by what is stored of it. A doubtful result
stays with its own experiment, but no other experiment reuses it. Two kinds are doubtful:

- Any run with an intervention. The ledger does not say which runs were followers, and their warm-up was
  not checked, so whatever state was lost has gone unnoticed.
- A run that may have been interrupted or extended, if the model's code can hold the two kinds of state
  that are known to have been lost: data frames, and the defaults of generated constructors.

Later results of a stepped class have `checkpoint_format` in their details. With format 2, which is that
of 0.7.0, views of arrays may still have become copies. Such a result is doubtful if its run may have been
resumed or has an intervention, and if the Python files that it has used can make such a view.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Mapping
from functools import lru_cache
from pathlib import Path, PurePath
from typing import Any

from quorumlab.sim_core.errors import WorkspaceError
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.user_models.settings import ExternalSettings
from quorumlab.sim_core.versions.store import VersionStore
from quorumlab.sim_core.versions.use import Use

UNCHECKED_WARM_UPS = Doubt(
    "earlier-warm-ups",
    "0.6.0 has simulated runs of this experiment, and did not check the warm-ups that they shared. "
    "The effect of a policy may be wrong",
    advice="To find out, repeat the command with fresh=true experiment.keep_old=true.",
)
AT_RISK = re.compile(rb"pandas|dataframe|dataclass|namedtuple|\battrs?\b|pydantic", re.IGNORECASE)
"""Words of a source file whose objects may have been saved incompletely."""
Judge = Callable[[Collection[bytes]], bool]


def is_of_earlier_release(details: Mapping[str, Any]) -> bool:
    """Return whether a stepped class's result is from 0.6.0 or earlier. A run without one is not."""
    return "seed" in details and "checkpoint_format" not in details


def may_have_unchecked_warm_up(settings: ExternalSettings, details: Mapping[str, Any]) -> bool:
    """Return whether a result may be that of a follower whose warm-up was not checked."""
    return bool(settings.intervention) and is_of_earlier_release(details)


def may_have_lost_state(settings: ExternalSettings, details: Mapping[str, Any]) -> bool:
    """Return whether a result may be wrong if its run has resumed from a checkpoint."""
    is_stepped = settings.binding is not None and settings.binding.kind == "steps"
    if not (is_stepped and is_of_earlier_release(details)):
        return False
    return _is_installed(settings) or has_code_at_risk(
        vars(settings), {}, _may_have_incomplete_objects
    )


def may_have_lost_views(settings: ExternalSettings, details: Mapping[str, Any]) -> bool:
    """Return whether a result may be wrong if a checkpoint has turned views of arrays into copies."""
    is_stepped = settings.binding is not None and settings.binding.kind == "steps"
    if not is_stepped or settings.checkpoints is False or details.get("checkpoint_format", 1) >= 3:
        return False
    from quorumlab.sim_core.user_models.model_process.checkpoints.earlier_format import (
        may_have_views,
    )

    return _is_installed(settings) or has_code_at_risk(vars(settings), details, may_have_views)


def _is_installed(settings: ExternalSettings) -> bool:
    """Return whether the version may lack the model's source."""
    return ".py:" not in settings.program


def _may_have_incomplete_objects(sources: Collection[bytes]) -> bool:
    return any(map(AT_RISK.search, sources))


def has_code_at_risk(
    settings: Mapping[str, Any], details: Mapping[str, Any], is_at_risk: Judge
) -> bool:
    """Judge the Python files that a run has used. If its details do not say which, judge all."""
    use = Use.of(details.get("used") or {})
    return _has_code_at_risk(Path(settings["workspace"]), settings["frozen"], use, is_at_risk)


@lru_cache(maxsize=64)
def _has_code_at_risk(workspace: Path, frozen: str, use: Use | None, is_at_risk: Judge) -> bool:
    store = VersionStore(workspace)
    try:
        files = [
            file
            for name, file in store.version(frozen).files.items()
            if name.endswith((".py", ".ipynb")) and (use is None or _is_used(name, use))
        ]
        if not all(file.is_copied for file in files):
            return True
        return is_at_risk([store.content(file.sha256) for file in files])
    except WorkspaceError:  # what cannot be read cannot be ruled out
        return True


def _is_used(name: str, use: Use) -> bool:
    path = PurePath(name)
    is_in_tree = any(str(folder) in use.trees for folder in path.parents)
    is_imported = not use.modules.isdisjoint([path.stem, *path.parent.parts])
    return name in use.paths or is_in_tree or is_imported
