"""Tell the stored results that 0.6.0 or an earlier release may have got from an incomplete checkpoint.

Those releases lost some state of a model at a checkpoint (`model_process/checkpoints/earlier_format.py`).
As in `misread.py`, the run keys stay, and each result is judged by what is stored of it. A doubtful result
stays with its own experiment, but no other experiment reuses it. Two kinds are doubtful:

- Any run with an intervention. The ledger does not say which runs were followers, and their warm-up was
  not checked, so whatever state was lost has gone unnoticed.
- A run that may have been interrupted or extended, if the model's code can hold the two kinds of state
  that are known to have been lost: data frames, and the defaults of generated constructors.

Later results of a stepped class have `checkpoint_format` in their details, and are never doubted.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache
from pathlib import Path
from typing import Any

from quorumlab.sim_core.errors import WorkspaceError
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.user_models.settings import ExternalSettings
from quorumlab.sim_core.versions.store import VersionStore

UNCHECKED_WARM_UPS = Doubt(
    "earlier-warm-ups",
    "0.6.0 has simulated runs of this experiment, and did not check the warm-ups that they shared. "
    "The effect of a policy may be wrong",
    advice="To find out, repeat the command with fresh=true experiment.keep_old=true.",
)
AT_RISK = re.compile(rb"pandas|dataframe|dataclass|namedtuple|\battrs?\b|pydantic", re.IGNORECASE)
"""Words of a source file whose objects may have been saved incompletely."""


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
    is_installed = ".py:" not in settings.program  # then the version may lack its source
    return is_installed or _has_code_at_risk(settings.workspace, settings.frozen)


@lru_cache(maxsize=8)
def _has_code_at_risk(workspace: Path, frozen: str) -> bool:
    store = VersionStore(workspace)
    try:
        files = store.version(frozen).files
        sources = (file for name, file in files.items() if name.endswith(".py"))
        return any(not f.is_copied or AT_RISK.search(store.content(f.sha256)) for f in sources)
    except WorkspaceError:  # what cannot be read cannot be ruled out
        return True
