"""The `reproduce` command: unpack an archive, verify it, and repeat its runs.

It answers two questions. *Verifying* asks whether the stored results are intact, and executes none of
the author's source code. *Repeating* asks whether the model gives those results on this machine.

1. `flows/archive/container.py` checks names, sizes and checksums, and unpacks the archive. A folder
   that has this archive already is used again, and files that were changed in it are named.
2. `_faults` recomputes the key and the hash chain of every run, and compares `runs.parquet`, from which
   readers take the numbers, with the ledger. It compares only the ids of the runs and the numeric
   columns that both have. An experiment without that file passes. With a fault or with `--no-run`, the
   command ends here.
3. It lists what it will execute, and asks for consent. The list comes from the ledger, because the
   README and the visible files need not be what runs.
4. With `--install`, `flows/archive/environment.py` builds an environment with the recorded libraries.
5. `flows/archive/repeating.py` repeats about 20 finished runs of each experiment, or all with `--all`.
6. The figures that a study names are drawn again from the stored runs, into `redrawn/`.

The last line gives the worst answer of any run, such as `identical: all 24 repeated runs`. The exit
code is 1 if that answer is `different`, or if step 2 found a fault. An author can make up results
together with their hashes and checksums, so only step 5 shows that the model really gives them.
"""

from __future__ import annotations

import re
import shlex
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import chdir, suppress
from functools import partial
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pandas as pd
from rich.console import Console
from rich.progress import Progress

from quorumlab.flows.archive import container, environment
from quorumlab.flows.archive.container import CHECKSUMS, MANIFEST, UNPACKED, WORKSPACE, Manifest
from quorumlab.flows.archive.repeating import Repetition, repeat, sample_of
from quorumlab.flows.config.models import interpreter
from quorumlab.sim_core.analysis.frames import steps_in_parts
from quorumlab.sim_core.analysis.results import collect_results
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.findings.figures.of_study import FiguresFailed
from quorumlab.sim_core.hashing import sha256_of_file
from quorumlab.sim_core.ledger.access import find_experiment, opened
from quorumlab.sim_core.ledger.row_checks import readable_config
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.ledger.verify import verify_runs
from quorumlab.sim_core.methods.conclusion import stored_findings
from quorumlab.sim_core.runs.same_run import Agreement
from quorumlab.sim_core.system.folders.temporary import can_be_filled, filling_whole
from quorumlab.sim_core.system.folders.workspace import Workspace
from quorumlab.sim_core.text.escaping import for_terminal
from quorumlab.sim_core.text.messages import listed
from quorumlab.sim_core.versions.store import VersionStore, version_of

REDRAWN = "redrawn"
MAX_SHOWN = 3
STYLES = {Agreement.DIFFERENT: "bold red", Agreement.NOT_COMPARED: "bold yellow"}


def reproduce_archive(
    file: Path,
    folder: Path,
    console: Console,
    *,
    every_run: bool = False,
    install: bool = False,
    python: Path | None = None,
    yes: bool = False,
    no_run: bool = False,
    max_megabytes: int = container.MAX_MEGABYTES,
) -> bool:
    """Unpack an archive as a project and repeat its runs. Return False if anything is different.

    Raises:
        UserError: the archive is refused, the folder is in use, consent is missing, or the model cannot run.
    """
    if sum(map(bool, (install, python, no_run))) > 1:
        raise UserError("pass only one of --install, --python and --no-run")
    say = partial(_say, console)
    chosen = None if python is None else str(interpreter(python))
    with container.checked(file, max_megabytes) as (archive, manifest):
        _unpack(archive, folder)
        changed = container.changed_in(archive, folder)
    state = f"changed since it was unpacked: {listed(changed)}" if changed else "checksums match"
    say(f"{folder}: {listed(manifest.experiments)}, archived on {manifest.created}; {state}")
    for name, why in manifest.left_out.items():
        say(f"not in the archive: {name} ({why})")
    project = folder.resolve()
    with chdir(project), opened(project / WORKSPACE) as (_, ledger):
        experiments = [find_experiment(ledger, name) for name in manifest.experiments]
        with console.status("verifying the stored results"):
            faults = [text for each in experiments for text in _faults(ledger, each)]
        for text in faults[:MAX_SHOWN]:
            say(text)
        if faults:
            say("different: the stored results have been changed. Nothing was run", "bold red")
        elif no_run:
            what = "the runs in the ledger" if changed else "the stored results"
            say(f"verified: {what} are intact. Nothing was run", "bold green")
        if faults or no_run:
            return not faults
        requirements = project / UNPACKED / container.REQUIREMENTS
        pins = environment.pins_in(requirements)  # it refuses a bad file, also without --install
        for line in _what_will_run(ledger, experiments, pins if install else []):
            say(line)
        if not yes:
            _expect_consent(console, f"quorumlab reproduce {shlex.join(map(str, (file, folder)))}")
        if install and any("program" in each.config for each in experiments):
            environment.install(project, requirements, manifest.python, say)
            chosen = environment.PYTHON
        if chosen is not None:
            experiments = [_with_python(ledger, each, chosen) for each in experiments]
        found = [_repeated(ledger, each, console, every_run=every_run) for each in experiments]
        for each in experiments:
            _draw_again(ledger, each, folder, say)
    return _conclude(found, manifest, console, may_install=not install)


def _draw_again(
    ledger: Ledger, experiment: Experiment, folder: Path, say: Callable[[str], None]
) -> None:
    """Draw the figures that a study names from its verified runs. The author's own files stay."""
    if not readable_config(experiment).named_figures:
        return
    from quorumlab.tasks.report.pictures import write_pictures  # slow

    place = Path(REDRAWN, experiment.name)
    charts = stored_findings(ledger, experiment)[0].charts(partial(steps_in_parts, ledger))
    try:
        write_pictures(charts, place.absolute(), f"quorumlab experiment {experiment.name}")
    except FiguresFailed as error:
        say(error.problem)
    say(f"{experiment.name}: figures drawn again in {folder / place}")


def _say(console: Console, text: str, style: str = "") -> None:
    console.print(for_terminal(text, style), soft_wrap=True)


def _unpack(archive: ZipFile, folder: Path) -> None:
    """Unpack an archive, unless the folder has it already."""
    marks = {name: folder / UNPACKED / name for name in (MANIFEST, CHECKSUMS)}
    if all(path.is_file() and path.read_bytes() == archive.read(n) for n, path in marks.items()):
        return
    if not can_be_filled(folder):
        raise UserError(f"{folder} exists and is not empty. Choose another folder")
    with filling_whole(folder, last=UNPACKED.parts[0]) as new:
        container.unpack(archive, new)


def _faults(ledger: Ledger, experiment: Experiment) -> Iterator[str]:
    """Yield where the runs disagree with their hash chains, or their table with the runs."""
    name = experiment.name
    for broken in verify_runs(ledger, ledger.runs_of(name)).values():
        yield f"{name}, run {broken.run_key[:12]}, step {broken.step}: {broken.message}"
    runs = collect_results(ledger, name, with_series=False).runs
    file = Workspace(ledger.workspace).experiment(name) / "runs.parquet"
    if not file.exists():
        return
    # Before 0.4.0, this count included the steps that a longer experiment had added,
    # and a run that had stored no seed showed its replicate instead.
    table = pd.read_parquet(file).drop(columns=["ledger_rows", "model_seed"], errors="ignore")
    if table.get("run_id", pd.Series()).tolist() != runs["run_id"].tolist():
        yield f"{name}: runs.parquet has other runs than the ledger"
        return
    for column in runs.select_dtypes("number").columns.intersection(table.columns):
        try:
            pd.testing.assert_series_equal(
                table[column], runs[column], check_dtype=False, rtol=1e-9, atol=0
            )
        except AssertionError:
            yield f"{name}: column {column} of runs.parquet differs from the ledger"


def _what_will_run(
    ledger: Ledger, experiments: Sequence[Experiment], pins: Sequence[str]
) -> Iterator[str]:
    """Yield what the ledger will start, which need not be what the README says."""
    yield "This runs code by the archive's author, with your rights:"
    points = [(each.name, each.config | p["settings"]) for each in experiments for p in each.points]
    lines = [_model_in_words(values) for _, values in points]
    store = VersionStore(ledger.workspace)
    for name, frozen in dict.fromkeys((name, values.get("frozen")) for name, values in points):
        if (version := version_of(ledger.workspace, {"frozen": frozen})) is not None:
            lines += [
                f"{name} uses another {file} than the folder shows: {store.folder / 'files' / then.sha256}"
                for file, then in version.files.items()
                for path in [store.root_of(version) / file]
                if then.is_copied and not (path.is_file() and sha256_of_file(path) == then.sha256)
            ]
    yield from (f"  {line}" for line in dict.fromkeys(lines))
    if pins:
        yield f"  pip install {' '.join(pins)}"


def _model_in_words(settings: Mapping[str, Any]) -> str:
    if "program" not in settings:
        return f"the installed model {settings['model']}, with the archive's settings"
    if settings.get("python"):
        return f"{settings['program']} in {settings['python']}"
    return str(settings["program"])


def _expect_consent(console: Console, command: str) -> None:
    answer = ""
    with suppress(EOFError, OSError):  # nobody is there to ask
        answer = console.input("Run it? [y/N] ", markup=False)
    if answer.strip().lower() not in ("y", "yes"):
        raise UserError(
            f"nothing was run. The files are unpacked, so that you can read them. To run them: {command} --yes"
        )


def _with_python(ledger: Ledger, experiment: Experiment, python: str) -> Experiment:
    """Store the interpreter with an experiment, so that later commands use it too."""
    if "program" in experiment.config:
        ledger.set_experiment(experiment.name, config=experiment.config | {"python": python})
    return find_experiment(ledger, experiment.name)


def _repeated(
    ledger: Ledger, experiment: Experiment, console: Console, *, every_run: bool
) -> Repetition:
    name = experiment.name
    stored = ledger.runs_of(name)
    finished = [row for row in stored if row.is_finished]
    rows = finished if every_run else sample_of(finished)
    if not rows:
        _say(console, f"{name}: no run has a result to repeat")
        return Repetition([])
    if n_left_out := len(stored) - len(finished):
        _say(
            console,
            f"{name}: no result to compare with for {n_left_out:,} of its {len(stored):,} runs. "
            "They are not repeated, so it is not checked whether they would succeed here",
            "yellow",
        )
    more = " (--all repeats every finished run)" if len(rows) < len(finished) else ""
    _say(console, f"{name}: repeating {len(rows):,} of {len(finished):,} runs{more}", "dim")
    with Progress(console=console, transient=True, disable=not console.is_terminal) as progress:
        task = progress.add_task("", total=len(rows))
        try:
            found = repeat(ledger, experiment, rows, partial(progress.advance, task))
        except UserError as error:
            version = version_of(ledger.workspace, experiment.first_point)
            advice = ""
            if version and re.search("ModuleNotFoundError|ImportError|SyntaxError", str(error)):
                python = version.libraries.get("python", "3")
                advice = f"It ran in Python {python}. To get that and the recorded libraries, pass --install"
            reason = error.problem if error.code == "damaged-version" else error
            raise UserError(
                f"{name} cannot be repeated here: {reason}. {advice}".strip()
            ) from error
    counts = Counter(agreement for agreement, _, _ in found.runs)
    answers = ", ".join(f"{n:,} {kind!s}" for kind, n in sorted(counts.items()))
    _say(console, f"{name}: {answers}")
    for agreement, row, how in sorted(found.runs, key=lambda run: -run[0])[:MAX_SHOWN]:
        if agreement:
            _say(console, f"  run {row.run_key[:12]}: {how}")
    return found


def _conclude(
    found: Sequence[Repetition], manifest: Manifest, console: Console, *, may_install: bool
) -> bool:
    runs = [agreement for each in found for agreement, _, _ in each.runs]
    if not runs:
        raise UserError("the archive has no finished run to repeat")
    worst = max(runs)
    libraries = list(dict.fromkeys(text for each in found for text in each.libraries))
    _say(
        console,
        f"libraries that differ: {', '.join(libraries)}" if libraries else "libraries: as recorded",
    )
    if libraries and manifest.python and may_install:
        why = "get the recorded ones" if worst else "add runs, which needs the recorded ones"
        _say(console, f"To {why}, pass --install")
    style = STYLES.get(worst, "bold green")
    count = (
        f"{runs.count(worst):,} of {len(runs):,}"
        if runs.count(worst) < len(runs)
        else f"all {len(runs):,}"
    )
    _say(console, f"{worst!s}: {count} repeated runs", style)
    return worst != Agreement.DIFFERENT
