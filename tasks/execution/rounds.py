"""The one loop of every study: execute a round, check its runs, and ask the method for the next.

A sweep has one round. A search, a calibration or a stopping rule has many, and its `Method` chooses
each from the results so far. `rounds` yields a plan, the stage `simulate` executes it, and then:

1. If results steer the study, runs that fail the user's checks are quarantined now. Waiting for the
   stage `validate` would let invalid values decide on the next round.
2. The method gets a fresh `History` from the ledger, and returns the next `Round`.
3. If that round adds a run, `next_round` enters it in the ledger before anything is simulated.

A resumed command goes through the same loop. The runs of its stored rounds have results, so they are
not simulated again.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import count

from quorumlab.sim_core.analysis.named_outcomes import expect_outcomes
from quorumlab.sim_core.analysis.records import RunRecord, metric_names
from quorumlab.sim_core.analysis.results import run_records
from quorumlab.sim_core.analysis.series import expect_named, over_the_agents
from quorumlab.sim_core.config.metrics import named_metrics
from quorumlab.sim_core.errors import ConfigurationError, RunFailed
from quorumlab.sim_core.ledger.deletion import release_runs
from quorumlab.sim_core.methods.base import Method
from quorumlab.sim_core.methods.choice import method_of, narrator_of, planner_of
from quorumlab.sim_core.methods.history import History
from quorumlab.sim_core.runs.plan import Plan
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.durations import in_units
from quorumlab.sim_core.text.messages import similar_names
from quorumlab.tasks.register import write_plan
from quorumlab.tasks.session import Session
from quorumlab.tasks.validation.between_rounds import Steering, steering_checks


def expect_no_misspelt_metric(session: Session, asked_before: Collection[str] = ()) -> None:
    """Check the metrics in the settings against the first results, before more runs are spent.

    A plain name that is like no other may be one that only later runs report.

    Raises:
        ConfigurationError: one is an expression over no series, or nearly the name of a metric.
    """
    ledger = session.ledger
    points = session.experiment().points
    records = run_records(
        ledger,
        session.name,
        [point["label"] for point in points],
        [point["values"] for point in points],
        with_series=False,
        rows=ledger.runs_of(session.name, begun_only=True),
    )
    expect_outcomes(ledger, records, is_complete=False)
    known = metric_names(records)
    kept = _kept_meanings(session, records, asked_before)
    for name, plain in kept.items():
        session.warn(
            f"{name} is about the agents at the end, like {plain}, as in the stored results. "
            "It is no extreme over the steps"
        )
    for key, metrics in named_metrics(session.config.model_dump(mode="json")).items():
        doubtful = [
            name for name in metrics if "(" in name or similar_names(name, known, likeness=0.8)
        ]
        expect_named(session.ledger, records, [n for n in doubtful if n not in kept], key)


def _kept_meanings(
    session: Session, records: Sequence[RunRecord], asked_before: Collection[str]
) -> dict[str, str]:
    """Return the plain name of each metric that only a new experiment would have to make clear."""
    found = {name: over_the_agents(session.ledger, records, name) for name in asked_before}
    return {name: plain for name, plain in sorted(found.items()) if plain}


def rounds(session: Session, plan: Plan, n_executed: Callable[[], int]) -> Iterator[Plan]:
    """Yield registered plans. Each must be executed before the next is asked for.

    Raises:
        ConfigurationError: the settings name a metric that no run has; the runs are kept.
        OwnershipLost: the experiment was deleted meanwhile.
        QuorumlabError: the method cannot go on.
    """
    config = session.config
    method = method_of(session.config)
    narrator = narrator_of(config)
    for note in filter(None, [*config.readings, narrator.opening_note()]):
        session.listener.note(note)
    steering = Steering(session.ledger, config)
    asked_before = plan.asked_before
    for number in count(1):
        yield plan
        if method.traits.is_adaptive and (number == 1 or steering_checks(config)):
            steering.quarantine_failing(session.name)
        so_far = History(session.ledger, session.experiment())
        if method.traits.is_sample:
            _expect_named_metrics(session, so_far, asked_before)
        if (progress := narrator.progress(so_far)) is not None:
            text, n_left = progress
            seconds = session.elapsed() / n_executed() * n_left if n_executed() else 0
            session.listener.note(f"• {text}{_time_left(seconds)}")
        if (following := next_round(session, method, so_far)) is None:
            return
        plan = following


def next_round(session: Session, method: Method, so_far: History) -> Plan | None:
    """Register the runs that the method asks for, and return their plan; None if there are none."""
    ledger = session.ledger
    name = session.name
    try:
        asked = method.next_round(so_far)
    except (ConfigurationError, RunFailed):  # resuming would only meet the same error
        ledger.set_experiment(name, was=State.RUNNING, state=State.FAILED)
        raise
    if asked is None or not so_far.lacks(asked):
        return None
    plan = planner_of(session.config).plan(asked)
    if plan.replicates is not None:
        # Stored runs of these replicates may have other drawn values. The new runs replace them.
        wanted = set(plan.runs.run_keys())
        rows = ledger.runs_of(name, replicates=plan.replicates)
        release_runs(ledger, name, [row.id for row in rows if row.run_key not in wanted])
    write_plan(session, plan, session.experiment(), memory=asked.memory)
    return plan


def _expect_named_metrics(session: Session, so_far: History, asked_before: Collection[str]) -> None:
    """Check the metrics in the settings now, since only results show which ones a user's model has."""
    if session.config.named_outcomes:
        expect_outcomes(session.ledger, so_far.records)
    for key, metrics in named_metrics(session.config.model_dump(mode="json")).items():
        if metrics:
            kept = _kept_meanings(session, so_far.records, asked_before)
            expect_named(session.ledger, so_far.records, [n for n in metrics if n not in kept], key)


def _time_left(seconds: float) -> str:
    return f"; about {in_units(max(1, seconds))} left" if seconds else ""
