"""A calibration: rounds of runs at one point, each with other values of the parameters."""

from __future__ import annotations

from collections.abc import Generator, Iterable, Sequence
from typing import Any, NoReturn

from quorumlab.sim_core.analysis.comparison.answer import Answer, Statement
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.analysis.uncertainty.inputs import factor_in_words
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.calibrate import N_TRIAL_RUNS
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.findings.findings import Findings
from quorumlab.sim_core.methods.base import STEPS, Method
from quorumlab.sim_core.methods.calibration.priors import first_draw
from quorumlab.sim_core.methods.calibration.wording import CALIBRATION, POSTERIOR, findings_of_fit
from quorumlab.sim_core.methods.history import History, Round
from quorumlab.sim_core.metrics.names import COST
from quorumlab.sim_core.model_interface.model import Note
from quorumlab.sim_core.runs.draws import DRAWN
from quorumlab.sim_core.runs.plan import Point
from quorumlab.sim_core.runs.run_row import RunRow, State


class CalibrationMethod(Method):
    """Follows `calibrate`."""

    description = "it is a calibration"
    command = "calibrate"
    can_add = "runs"
    size_key = "calibrate.runs"
    is_sample = False
    explores = True
    n_trial_runs = N_TRIAL_RUNS
    _rounds: Generator[Round, History, None] | None = None
    """Holds the sampler, which takes long to bring up to date."""

    @classmethod
    def applies_to(cls, config: ExperimentConfig) -> bool:
        """Return whether there are parameters to fit."""
        return config.calibrate.is_set

    def identity(self) -> dict[str, Any]:
        """Return data, priors, noise and the length of the runs."""
        config, own = self.config, self.config.calibrate.identity()
        own["data"], own["factors"] = own.pop("observed"), [own.pop("order"), own["factors"]]
        is_priced = any(COST in metric for metric, *_ in own["data"])
        return {f"calibrate.{key}": value for key, value in own.items()} | {
            STEPS: config.simulation.steps,
            "comparison.cost": dict(config.comparison.cost) if is_priced else None,
        }

    def conflicts(self, before: Method) -> list[str]:
        """It cannot get fewer runs."""
        has_more = before.most_replicates > self.most_replicates
        text = f"it has calibrate.runs={before.most_replicates} already"
        return super().conflicts(before) or [text] * has_more

    def rule_in_key(self) -> dict[str, Any]:
        """Return what decides the rounds, and how many runs they have."""
        return {"calibrate": self.config.calibrate.identity(), "runs": self.config.calibrate.runs}

    @property
    def most_replicates(self) -> int:
        """The runs of all rounds."""
        return self.config.calibrate.runs

    def first_round(self, points: Sequence[Point]) -> Round:
        """Try the model at the medians of the priors."""
        points = points or [Point(label="base")]
        configs = [self.config.with_settings(point.settings).model_part() for point in points]
        medians = first_draw(self.config, configs, [point.label for point in points])
        return Round(points, draws=[medians], title="trying the model")

    def stored_round(self, points: Sequence[Point], rows: Iterable[RunRow]) -> Round:
        """Return the values that these runs have drawn."""
        draws = {row.replicate: row.config[DRAWN] for row in rows}
        span = range(min(draws), max(draws) + 1)
        return Round(points, draws=[draws.get(n, {}) for n in span], first=span.start)

    def next_round(self, so_far: History) -> Round | None:
        """Return the round after the one that this object has returned last, see `rounds_of`."""
        from quorumlab.sim_core.methods.calibration.rounds import rounds_of  # slow

        if self._rounds is None:
            self._rounds = rounds_of(self.config, so_far)
            return next(self._rounds, None)
        try:
            return self._rounds.send(so_far)
        except StopIteration:
            return None

    def is_complete(self, so_far: History) -> bool:
        """Return whether all its runs are spent."""
        return len(so_far.records) == self.config.calibrate.runs

    def conclude(self, so_far: History) -> Findings:
        """Return the posterior. Only a finished calibration has one."""
        from quorumlab.sim_core.methods.calibration.stored import stored_calibration  # slow

        experiment, records = so_far.experiment, so_far.records
        n_invalid = sum(record.state == State.QUARANTINED for record in records)
        if experiment.state == State.FINISHED and not n_invalid:
            fit = stored_calibration(so_far.ledger, experiment, self.config, records)
            if fit is not None:
                return findings_of_fit(fit, so_far.name, self.config)
        why, notes = "the calibration has not finished", []
        if n_invalid:
            why = f"{n_invalid:,} of its {len(records):,} runs failed a check"
            notes.append(
                "If such results are impossible, narrow calibrate.factors, or let the model raise "
                "an error for them. Otherwise, change the check."
            )
        heading = f"Which values fit {self.config.calibrate.data}?"
        answer = Answer(heading, (Statement(f"there is no fit, because {why}"),), tuple(notes))
        return Findings(answer, documents={POSTERIOR: None, CALIBRATION: None})

    def comparable(self, records: Sequence[RunRecord], name: str) -> NoReturn:
        """Refuse, and say what to do instead."""
        del records
        raise ConfigurationError(
            f"{name} is a calibration, whose runs are a search and no sample. To see its result: "
            f"quorumlab resume {name}. To compare scenarios under it, run them with uncertainty.table={name}"
        )

    def plan_notes(self, n_runs: int) -> list[Note]:
        """Add the priors, and how the data are read."""
        settings = self.config.calibrate
        priors = (f"{key}: {factor_in_words(prior)}" for key, prior in settings.factors.items())
        return [
            *super().plan_notes(n_runs),
            *(Note("prior", text) for text in priors),
            Note("data", (data := settings.observed()).account),
            *(Note("note", str(doubt), is_warning=True) for doubt in data.doubts),
        ]

    def opening_note(self) -> str:
        """Say how the data are read."""
        return f"{self.config.calibrate.data}: {self.config.calibrate.observed().account}"
