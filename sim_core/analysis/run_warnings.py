"""What the runs of an experiment say against trusting its results."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from quorumlab.sim_core.analysis.categories import share_outcomes
from quorumlab.sim_core.analysis.chance import replicates_differ, uses_no_randomness
from quorumlab.sim_core.analysis.events import are_events
from quorumlab.sim_core.analysis.interventions import intervention_doubts
from quorumlab.sim_core.analysis.records import RunRecord
from quorumlab.sim_core.compat.plain_warnings import as_doubts
from quorumlab.sim_core.errors import as_sentence
from quorumlab.sim_core.metrics.names import COST, RESOURCES
from quorumlab.sim_core.model_interface.capabilities import SeedCheck
from quorumlab.sim_core.model_interface.simulation import Metrics
from quorumlab.sim_core.model_registry import stored_model
from quorumlab.sim_core.runs.run_row import State
from quorumlab.sim_core.text.doubts import Doubt, merged

LAST_VALUE = "last-value"
ONLY_CATEGORIES = "only-categories"


def run_warnings(records: Sequence[RunRecord], *, is_exact: bool = False) -> list[str]:
    """Return the sentences of `run_doubts`."""
    return list(map(str, run_doubts(records, is_exact=is_exact)))


def run_doubts(records: Sequence[RunRecord], *, is_exact: bool = False) -> list[Doubt]:
    """Return a warning for each cause that runs have met, and one if the replicates are copies.

    `is_exact` declares a model without randomness, if the settings of the runs do not.
    """
    added = dict.fromkeys(each for record in records for each in record.caveats.of_analysis)
    own = [each for each in _of_model(records) if each.code != LAST_VALUE]
    if any(each.code == ONLY_CATEGORIES for each in own) and _categories_differ(records):
        own = [each for each in own if each.code != ONLY_CATEGORIES]
    found = [*(each for each in own if each not in added), *added]
    doubts = _open_doubts(records)
    if doubts:
        *others, last = map(str, merged(as_doubts(doubts.values())))
        found.append(Doubt("no-effect", " ".join([*map(as_sentence, others), last]), (*doubts,)))
    if _vary_without_a_seed(records):
        text = "The model gets no seed, so its runs cannot be repeated"
        found.append(Doubt("no-seed", text, advice=_seed_advice(records)))
    return [*found, *intervention_doubts(records), *limitations(records, is_exact=is_exact)]


def _categories_differ(records: Sequence[RunRecord]) -> bool:
    """Return whether some category is a result, and not only a status such as "ok" or a path."""
    finished = [record for record in records if record.state == State.FINISHED]
    return any(share_outcomes(finished))


def last_value_doubts(records: Sequence[RunRecord]) -> list[Doubt]:
    """Return the warning that a list stands for its last value. Answers with outcomes do not need it."""
    return [each for each in _of_model(records) if each.code == LAST_VALUE]


def _of_model(records: Sequence[RunRecord]) -> list[Doubt]:
    return merged(as_doubts(each for record in records for each in record.caveats.of_model))


def limitations(records: Sequence[RunRecord], *, is_exact: bool = False) -> Iterator[Doubt]:
    """Yield the warnings that the methods of a paper must state too."""
    cut_off = _cut_off(records)
    if cut_off:
        n_runs = sum(bool(record.metrics) for record in records)
        yield Doubt(
            "cut-off",
            f"the model can end by itself, but {len(cut_off):,} of {n_runs:,} runs were cut off at "
            f"step {cut_off[0].horizon}, the default, so their results are not final",
            advice="Set simulation.steps: high enough for runs to end, or to the length that you want.",
        )
    if are_copies(records) and not (
        is_exact or uses_no_randomness(records) or _have_only_a_fixed_population(records)
    ):
        advice = _seed_advice(records)
        yield Doubt(
            "identical-replicates",
            "all replicates of each point gave identical results, so values, differences and "
            "rankings are exact only if the model has no randomness",
            advice="If it has none, set comparison.deterministic=true, or pass --deterministic to compare. "
            "If it has rare events, run more replicates. "
            f"Otherwise, {advice[0].lower()}{advice[1:]}",
        )


def _have_only_a_fixed_population(records: Sequence[RunRecord]) -> bool:
    """Return whether the only metric is the number of agents, and all runs of all points agree in it.

    That says nothing about the seed, and there is no difference or ranking that could be wrong.
    """
    finished = [record for record in records if record.state == State.FINISHED]
    return (
        any(each.code == "only-agents" for each in _of_model(finished))
        and all(record.metrics.keys() - RESOURCES == {"agents"} for record in finished)
        and len({record.metrics["agents"] for record in finished}) == 1
    )


def _cut_off(records: Sequence[RunRecord]) -> list[RunRecord]:
    """Return the runs that were still going on at the default horizon, if the model has an end."""
    has_ended = any(r.details.get("length", r.horizon) < r.horizon for r in records)
    going_on = (r for r in records if r.details.get("is_cut_off"))
    return [r for r in going_on if has_ended or r.details.get("can_end")]


def _vary_without_a_seed(records: Sequence[RunRecord]) -> bool:
    """Return whether replicates differ although they get no seed, and the check has missed that."""
    if not any(r.details.get("gets_no_seed") and r.details.get("reproducible") for r in records):
        return False
    return records[0].drawn is None and replicates_differ(records)


def _seed_advice(records: Sequence[RunRecord]) -> str:
    name = records[0].config.get("model")
    usual = (SeedCheck.of(stored_model(name)) if name else SeedCheck).usual_seed_advice
    return next(filter(None, (record.details.get("seed_advice") for record in records)), usual)


def _open_doubts(records: Sequence[RunRecord]) -> dict[str, Doubt | str]:
    """Return the doubts that a setting has an effect, unless the results show one."""
    doubts = dict(pair for record in records for pair in record.caveats.of_settings)
    if any(record.details.get("reproducible") is False for record in records):
        return doubts  # its results differ anyway
    return {key: doubt for key, doubt in doubts.items() if not _has_effect(key, records)}


def _has_effect(key: str, records: Sequence[RunRecord]) -> bool:
    """Return whether runs that differ in nothing but one setting have different results."""
    other_settings: dict[str, str] = {}
    first: dict[tuple[str, int, int, int], Metrics] = {}
    for record in (each for each in records if each.state == State.FINISHED):
        if record.label not in other_settings:
            settings = dict(_settings({**record.config, **record.point})).items()
            others = (each for each in settings if not f"{each[0]}.".startswith(f"{key}."))
            other_settings[record.label] = repr(sorted(others))
        place = (other_settings[record.label], *record.pairing, record.horizon)
        ignored = (*RESOURCES, COST) if record.meanings.has_cost else RESOURCES
        own = {name: value for name, value in record.metrics.items() if name not in ignored}
        other = first.setdefault(place, own)
        if any(own[name] != other[name] for name in own.keys() & other.keys()):
            return True
    return False


def _settings(nested: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    for name, value in nested.items():
        if isinstance(value, Mapping):
            yield from _settings(value, f"{prefix}{name}.")
        else:
            yield f"{prefix}{name}", value


def are_copies(records: Sequence[RunRecord]) -> bool:
    """Return whether there are replicates, and those of each point agree in every metric.

    Metrics that are 0 or 1 may well agree by chance, so they do not suffice. Metrics that are
    left out for their units do not agree.
    """
    finished = [record for record in records if record.state == State.FINISHED]
    if replicates_differ(finished) or any(None in r.scales.values() for r in finished):
        return False
    points = {record.label: record.metrics for record in finished}
    values = (v for own in points.values() for name, v in own.items() if name not in RESOURCES)
    return len(finished) > len(points) and not are_events(values)
