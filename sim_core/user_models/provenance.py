"""What the stored experiments of a user's model say about the code that they ran.

The engine asks these questions of any model, through `Provenance`. Two of them are the last test before a
stored result is reused (`ledger/choice.py`), after `reuse.py` has chosen the code hash. `can_reuse` is asked
for every result, and `can_share` also for each that the experiment does not have yet.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from functools import lru_cache
from pathlib import Path, PurePath
from typing import Any

from quorumlab.sim_core.compat.seeding import TWIN_STREAMS, may_have_twin_streams
from quorumlab.sim_core.config.experiment import validated
from quorumlab.sim_core.model_interface.model import Note
from quorumlab.sim_core.model_interface.provenance import Provenance, Source, Stored
from quorumlab.sim_core.model_interface.warm_ups import INTERVENTION
from quorumlab.sim_core.text.doubts import Doubt
from quorumlab.sim_core.user_models.binding_words import binding_lines
from quorumlab.sim_core.user_models.misread import LACKS_ZEROS, may_be_misread, may_lack_zeros
from quorumlab.sim_core.user_models.request import binding_of
from quorumlab.sim_core.user_models.restored import (
    UNCHECKED_WARM_UPS,
    is_of_earlier_release,
    may_have_lost_state,
    may_have_lost_views,
    may_have_unchecked_warm_up,
)
from quorumlab.sim_core.user_models.settings import DEFAULT_STEPS, ExternalSettings
from quorumlab.sim_core.user_models.shared_seeds import without_seed_doubts
from quorumlab.sim_core.versions.store import (
    VersionStore,
    changed_files,
    has_only_added_files,
    version_of,
)
from quorumlab.sim_core.versions.use import Contents, UsedFiles


class ExternalProvenance(Provenance):
    """Reads the program, its version and its binding from stored settings."""

    name_key = "program"
    version_keys = ("code", "frozen", "program", "python", "workspace", "extendable", "binding")
    noted_keys = ("model", "seeding", "corrections", "indirect_libraries", "classes")

    def code_versions(self, identity: Stored) -> dict[str, str]:
        """Return the version of the user's program."""
        return {identity["program"]: identity["code"]}

    def can_debug(self, settings: Any) -> bool:
        """Return whether the model runs in Python."""
        return settings.binding is not None and settings.binding.is_python

    def source_of(self, workspace: Path | None, config: Stored) -> Source:
        """Return the user's program, with the commit of its project."""
        source = Source(config["program"], _short_name(config["program"]), config.get("code"))
        if workspace is None or (version := version_of(workspace, config)) is None:
            return source
        return source._replace(commit=version.commit, has_uncommitted_changes=version.is_dirty)

    def changed_files(self, workspace: Path, old: Stored, new: Stored) -> list[str]:
        """Return the files and libraries in which two frozen versions differ."""
        return changed_files(workspace, old, new)

    def has_only_added_files(self, workspace: Path, old: Stored, new: Stored) -> bool:
        """Return whether all of `changed_files` are files that the old experiment did not have."""
        return has_only_added_files(workspace, old, new)

    def can_reuse(self, settings: Stored, details: Stored) -> bool:
        """Return whether a stored run would find the same files in the version that the settings name.

        Several versions can have one code hash, and so the same run keys (`reuse.py`). After this
        experiment has chosen its code hash, another one may store a run that has read a file in which
        the two versions differ. That run has the right key, but its result does not hold here.
        """
        used = details.get("used")
        if not used:  # a run from before 0.3.0 had exactly the files of its code hash
            return True
        return _agrees(Path(settings["workspace"]), settings["frozen"], json.dumps(used))

    def can_share(self, settings: Any, details: Stored, folder: Path) -> bool:
        """Return whether an experiment may take a stored result that it does not have yet.

        The result's tables must be whole, its inputs beyond the version must be unchanged, and no
        earlier release may have misread its output (`misread.py`) or shared its warm-up (`restored.py`).
        """
        if may_have_unchecked_warm_up(settings, details) or may_lack_zeros(vars(settings), details):
            return False
        if settings.intervention and may_have_lost_views(settings, details):
            return False
        from quorumlab.sim_core.runs.records.checks import lost_tables

        if lost_tables(folder, details) or may_be_misread(settings, details, folder):
            return False
        if not details.get("inputs"):
            return True
        contents = _contents(settings.workspace, settings.frozen)
        if contents is None:
            return False
        start = VersionStore(settings.workspace).start_of(contents.version)
        return not UsedFiles.of([details]).changed_inputs(start)

    def can_share_resumed(self, settings: Any, details: Stored) -> bool:
        """Return False if an earlier release may have lost state at a checkpoint (`restored.py`)."""
        return not (
            may_have_lost_state(settings, details) or may_have_lost_views(settings, details)
        )

    def why_outdated(self, experiment: str, keys: set[str]) -> str | None:
        """Return a reason if an earlier release has seeded or read the model in another way."""
        if "indirect_libraries" in keys and keys <= {"indirect_libraries", "corrections", "code"}:
            return f"{experiment} did not record the same packages behind its command's libraries"
        if "corrections" in keys and keys <= {"corrections", "parameters", "seeding"}:
            return f"{experiment} relies on a guess about the model that has been corrected"
        if keys - {"parameters"} == {"seeding"}:  # further seeds have left the parameters
            return f"{experiment} gave all of the model's random generators the same seed"
        return None

    def how_it_runs(self, config: Stored) -> Sequence[Note]:
        """Return the binding in words."""
        return binding_notes(config)

    def details_for(self, settings: Stored, details: dict[str, Any]) -> dict[str, Any]:
        """Say that a run is cut off only if the point has the default number of steps.

        Earlier releases have guessed `uses_no_randomness` from words in the code. It is left out, and so
        are the warnings about shared seeds (`shared_seeds.py`).

        This is decided when results are read, because experiments with different settings share runs.
        """
        details = without_seed_doubts(details)
        if "uses_no_randomness" not in details and "is_cut_off" not in details:
            return details  # many runs may share them
        found = {k: v for k, v in details.items() if k not in ("uses_no_randomness", "is_cut_off")}
        binding = settings.get("binding") or {}
        is_default = "steps" in binding.get("guessed", ())
        if details.get("is_cut_off") and is_default and details["length"] == DEFAULT_STEPS:
            found |= {"is_cut_off": True, "can_end": binding.get("can_end", False)}
        return found

    def caveats_of(self, config: Stored, details: Iterable[Stored]) -> Sequence[Doubt]:
        """Warn if no run has tried the class's own `run()`, and about the faults of earlier releases."""
        is_tried = False
        has_earlier_runs = False
        for each in details:
            is_tried |= "own_way" in each
            has_earlier_runs |= is_of_earlier_release(each)
        binding = config.get("binding") or {}
        found = []
        if binding.get("if_untried") and not is_tried:
            found.append(Doubt("own-way-untried", binding["if_untried"], (binding["own_way"],)))
        if has_earlier_runs and config.get(INTERVENTION) and config.get("checkpoints") is not False:
            found.append(UNCHECKED_WARM_UPS)
        return [*found, TWIN_STREAMS] if may_have_twin_streams(config) else found

    def caveats_of_metrics(
        self, config: Stored, details: Stored, metrics: Iterable[Collection[str]]
    ) -> Sequence[Doubt]:
        """Warn of the metrics that only some runs have, if they may come from a counter (`misread.py`)."""
        if not may_lack_zeros(config, details):
            return ()
        distinct = set(map(frozenset, metrics))
        names = sorted(frozenset().union(*distinct) - frozenset.intersection(*distinct))
        return [replace(LACKS_ZEROS, subjects=tuple(names))] if names else []


@lru_cache(maxsize=256)
def _agrees(workspace: Path, frozen: str, record: str) -> bool:
    """The record comes as JSON, so that the many runs with the same record get a cached answer."""
    contents = _contents(workspace, frozen)
    return contents is None or UsedFiles.of([{"used": json.loads(record)}]).agrees_with(contents)


@lru_cache(maxsize=8)
def _contents(workspace: Path, frozen: str) -> Contents | None:
    version = version_of(workspace, {"frozen": frozen})
    return None if version is None else Contents(version)


def binding_notes(config: Stored) -> list[Note]:
    """Return the binding of stored settings in words. Experiments from before 0.3.0 have none."""
    if not config.get("binding"):
        return []
    values = {key: config[key] for key in ExternalSettings.model_fields.keys() & config.keys()}
    settings = validated(ExternalSettings, values)
    return [Note(title, text) for title, text in binding_lines(settings, binding_of(settings))]


def _short_name(program: str) -> str:
    """Return a short name for a model.

    >>> [_short_name(p) for p in ("/a/model.py:Fishery", "shop.py:simulate", "Rscript a/sir.R {n}")]
    ['Fishery', 'shop', 'sir']
    """
    if found := re.fullmatch(r"(.+?)(?:\.py)?:([A-Za-z_][\w.]*)", program):
        is_class = found[2][0].isupper()
        name = found[2] if is_class else PurePath(found[1]).name
    else:
        words = program.split()
        is_interpreter = len(words) > 1 and re.fullmatch(r"[^-].*\.[A-Za-z]+", words[1])
        name = PurePath(words[1] if is_interpreter else words[0]).stem
    return name
