"""Fill a temporary folder with the project of an archive and its workspace.

The order in `stage` matters. Files come first, because only when all of them are packed or left out
is it known which names must be hidden. Texts of runs, versions and the ledger are written after that,
without those names. The author's project and ledger are only read.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from quorumlab.flows.archive.choices import Choices
from quorumlab.flows.archive.container import WORKSPACE
from quorumlab.flows.archive.listing import contents_in_words, doubts_in_words
from quorumlab.flows.archive.names import Names
from quorumlab.flows.archive.needs import needs_of, texts_in
from quorumlab.flows.archive.outputs import copy_run_files, files_of_runs, publishable
from quorumlab.flows.archive.privacy import LocalPaths
from quorumlab.flows.archive.project import ProjectFiles
from quorumlab.flows.archive.records import Records
from quorumlab.flows.archive.settings import add_named_files, named_files, portable
from quorumlab.flows.archive.tables import withheld_tables
from quorumlab.sim_core.ledger.copying import copy_experiments
from quorumlab.sim_core.ledger.engine import open_engine
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.model_registry import MODELS
from quorumlab.sim_core.runs.checkpoints import CheckpointFolder
from quorumlab.sim_core.system.folders.project import project_folder
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.versions.store import VersionStore


class Staged(NamedTuple):
    """What the command must tell the author and the reviewers about the packed project."""

    paths: LocalPaths
    lacking: dict[str, str]
    """What a reviewer needs besides the archive, with the reasons. This goes into the archive."""
    listing: list[str]
    """The listing and the warnings name private files, so they are only printed for the author."""
    warnings: list[str]


def stage(
    ledger: Ledger, experiments: Sequence[Experiment], target: Path, choices: Choices
) -> Staged:
    """Write what experiments need into a new folder. Pass the latest experiment first.

    Raises:
        UserError: a choice names no file, or the study cannot do without a file that must stay out.
    """
    store = VersionStore(ledger.workspace)
    study = [(each, ledger.runs_of(each.name)) for each in experiments]
    every = needs_of(store, study)
    rows = [row for _, own in study for row in own]
    source = store.start_of(every[0].version) if every else project_folder().resolve()
    files = files_of_runs(store.workspace, rows)
    roots = [store.root_of(needs.version) for needs in every]
    stored = {root / name for root, n in zip(roots, every, strict=True) for name in n.version.files}
    choices.check([source, *roots], store.workspace, stored | {source / f.name for f in files})

    project = ProjectFiles(source, target, store, choices)
    project.add_versions(every)
    warnings = [text for each in experiments for text in add_named_files(each, project)]
    project.add_all(choices.included)
    project.add_descriptions()
    folders = {str(Path(file.name).parent) for file in files}  # runs expect to find them
    public = list(publishable(files, project, every))
    outputs = {file.name for file in public}

    settings = {text for row in rows for text in texts_in(row.config)}
    settings |= {project.name_of_setting(n) for each in experiments for *_, n in named_files(each)}
    names = Names(project, every, settings, outputs | folders)
    withheld = withheld_tables(rows, files, project, names)
    copy_run_files((file for file in public if file.name not in withheld), project, names)
    _copy_records(ledger, experiments, project, Records(project, every, names, withheld))

    models = sorted({each.config["model"] for each in experiments} - {*MODELS})
    plugins = {f"the model {model}": "it is a plug-in. Install its package" for model in models}
    listing = [
        *contents_in_words(project, outputs - withheld),
        *(f"left out {n}: {why}" for n, why in plugins.items()),
    ]
    warnings += doubts_in_words(project, every, names)
    return Staged(project.paths, names.for_reviewers() | plugins, listing, warnings)


def _copy_records(
    ledger: Ledger, experiments: Sequence[Experiment], project: ProjectFiles, records: Records
) -> None:
    staged = Workspace(project.target / WORKSPACE)
    staged.folder.mkdir(parents=True, exist_ok=True)
    records.save()
    moved = [portable(experiment, project, records) for experiment in experiments]
    target = Ledger(open_engine(staged.database), CheckpointFolder(staged.checkpoints))
    try:
        copy_experiments(ledger, target, moved, records.cleaned)
    finally:
        target.dispose()
