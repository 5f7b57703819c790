"""The command `replay`: execute a stored run again, to check or restore it."""

from __future__ import annotations

import math
import os
import tempfile
from collections import deque
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

from rich.console import Console

from quorumlab.flows.commands.inspect import spec_of
from quorumlab.flows.commands.run import say_what_is_shared
from quorumlab.flows.terminal.progress import Terminal
from quorumlab.sim_core.compat.seeding import has_no_binding, may_have_twin_streams
from quorumlab.sim_core.config.ledger import DETAILS
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.ledger.access import opened
from quorumlab.sim_core.ledger.experiment_locks import present
from quorumlab.sim_core.ledger.experiments import planned_run
from quorumlab.sim_core.ledger.lost_results import lost_runs
from quorumlab.sim_core.ledger.row_checks import model_of, stored_points
from quorumlab.sim_core.ledger.store import Ledger
from quorumlab.sim_core.ledger.tables import Experiment
from quorumlab.sim_core.ledger.verify import verify_run
from quorumlab.sim_core.runs.draws import DRAWN
from quorumlab.sim_core.runs.plan import plan_runs
from quorumlab.sim_core.runs.run_files import RunFiles, parts_of
from quorumlab.sim_core.runs.run_row import ENDED, RunRow, State
from quorumlab.sim_core.runs.signatures import signed
from quorumlab.sim_core.runs.simulate import RunSpec, Segment, simulate
from quorumlab.sim_core.text.messages import listed
from quorumlab.tasks.execution.deliver_outputs import delivering
from quorumlab.tasks.plan import renewed


def replay_run(folder: Path, start: str, console: Console) -> bool:
    """Execute one run again from its record; return whether it gives the same numbers.

    The rows of a quarantined or broken run are replaced. Outputs are delivered if they are missing.

    Raises:
        UserError: no run, or several, begin with `start`.
    """
    with opened(folder) as (_, ledger), ExitStack() as stack:
        experiment, row = find_run(ledger, start)
        key = row.run_key
        is_broken = row.state == State.QUARANTINED or verify_run(ledger, row) is not None
        is_older = not is_broken and row.model_version != model_of(row).version()
        spec = (
            as_today(ledger, experiment, row)
            if is_older
            else spec_of(ledger, key, [experiment.name])
        )
        spec = replace(spec, max_seconds=math.inf)
        if row.detail in DETAILS:
            spec = replace(spec, detail=row.detail)
        has_twins = may_have_twin_streams(experiment.config)
        if has_twins:
            spec = replace(spec, config=spec.config.model_copy(update={"seeding": "shared"}))
        spec.model.check(spec.resolved().config)
        say_what_is_shared(spec.config, "the replay", console)
        if is_broken:
            stack.enter_context(present(ledger.engine, experiment.name))  # its claim is not dead
            ledger.erase(key, **planned_run(spec, spec.identity))
            (claim,) = ledger.claim([spec])
        with console.status("replaying"):
            for last in simulate(spec):
                if is_broken:
                    ledger.commit(claim, signed(last, spec.model))
        head, stored_head = last.head.hex(), row.summary_head or row.head
        if is_broken or (head == stored_head and row.has_result):
            _restore_files(ledger, last, console)
        if is_broken:
            console.print(f"run {key[:12]} restored: ledger head {head[:12]}")
            for name in ledger.experiments_using([row.id]):
                console.print(f"to update the results of {name}: quorumlab resume {name}")
            return True
        console.print(
            f"run {key[:12]}: ledger head {head[:12]}, the record has {(stored_head or 'none')[:12]}"
        )
        if not row.has_result:
            console.print(f"its result is not stored; {_how_to_store(experiment, row)}")
        is_read_anew = has_no_binding(experiment.config)  # today's readers may find more metrics
        agrees = head == stored_head or (
            (is_older or is_read_anew) and _has_same_results(row, last, console)
        )
        if agrees and has_twins:
            _try_separate_streams(
                replace(spec, config=as_today(ledger, experiment, row).config), last, console
            )
    return agrees


def _how_to_store(experiment: Experiment, row: RunRow) -> str:
    if experiment.state == State.FINISHED and not lost_runs(experiment, [row]):
        return (
            f"it failed in {experiment.name}, whose posterior leaves it out. "
            "To include it, calibrate again with another experiment.name"
        )
    return f"to store it: quorumlab resume {experiment.name}"


def find_run(ledger: Ledger, start: str) -> tuple[Experiment, RunRow]:
    """Return a run in the experiment where it is longest. One in which it has ended is preferred.

    Raises:
        UserError: no run, or several, begin with `start`.
    """
    uses = [(each, row) for each in ledger.experiments() for row in ledger.runs_of(each.name)]
    uses.sort(key=lambda use: (use[1].has_result or use[1].state in ENDED, use[1].horizon))
    longest = {use[1].run_key: use for use in uses}
    matching = [use for key, use in longest.items() if key.startswith(start)]
    if len(matching) != 1:
        raise UserError(
            f"{len(matching)} runs begin with {start!r}; quorumlab status EXPERIMENT lists runs"
        )
    return matching[0]


def as_today(ledger: Ledger, experiment: Experiment, row: RunRow) -> RunSpec:
    """Return a stored run as today's code would plan it, but with its stored key."""
    config, points = stored_points(experiment)
    config = config.model_copy(update={"workspace": ledger.workspace})
    counts = [row.replicate + 1 if index == row.point else 0 for index in range(len(points))]
    if config.calibrate.is_set:
        plan = plan_runs(*renewed(config, points), draws=[row.config[DRAWN]], first=row.replicate)
    else:
        plan = plan_runs(*renewed(config, points), counts)
    return replace(plan.runs[-1].spec, run_key=row.run_key)


def _has_same_results(row: RunRow, last: Segment, console: Console) -> bool:
    """Compare the results of a run that other code has simulated, and may have hashed differently."""
    stored = row.summary or {}
    names = [name for name, value in stored.items() if last.metrics.get(name) != value]
    if stored and not names:
        console.print(
            "its results are the same; an earlier version hashed its steps in another way"
        )
        return True
    console.print(
        f"it was simulated by an earlier version, and today's differs in {listed(names) or 'its steps'}. "
        "To repeat it exactly, use the commit and packages that summary.json names",
        markup=False,
    )
    return False


def _restore_files(ledger: Ledger, last: Segment, console: Console) -> None:
    """Deliver the outputs that the user's folder lacks."""
    if last.outputs is None or not os.access(ledger.workspace, os.W_OK):
        return
    with (
        tempfile.TemporaryDirectory(prefix="quorumlab-") as folder,
        delivering(ledger.workspace, Terminal(console).warn) as delivery,
    ):
        files = RunFiles(Path(folder))
        for part in parts_of(last):
            files.receive(part, 0)
        kept = files.keep(last, 0)
        delivery.deliver_missing(kept.name, last.outputs, kept)


def _try_separate_streams(spec: RunSpec, stored: Segment, console: Console) -> None:
    """Tell whether a run from before 0.3.0 has drawn from generators that had the same seed."""
    with console.status("replaying with a seed for each generator"):
        (last,) = deque(simulate(spec), maxlen=1)
    if last.head == stored.head:
        console.print(
            "with a seed for each generator it gives the same numbers: it is not affected"
        )
        return
    changes = [
        f"{name} {_number(was)} -> {_number(last.metrics.get(name))}"
        for name, was in stored.metrics.items()
        if last.metrics.get(name) != was
    ]
    console.print(
        f"with a seed for each generator it gives other numbers ({listed(changes) or 'in its steps'}), "
        "so it may be wrong. Run its experiment again",
        markup=False,
    )


def _number(value: float | None) -> str:
    return "undefined" if value is None else f"{value:.4g}"
