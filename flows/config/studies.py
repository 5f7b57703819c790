"""Join the studies of `-m +study=a,b` into one experiment.

Each study is composed as if it ran alone, with its own points, sweep or design, so its runs have the
same keys. It then becomes a *part* of the experiment, and its name goes before its labels: the point
`calm` of the study `a` becomes `a_calm`.

An experiment has its other settings only once, so they are merged:

- Every point gets the largest number of replicates that a study asks for.
- The baseline is that of the first study that names one.
- A figure shows the points of its own study, unless all studies have that figure. A function
  would get the whole experiment, so it is left out unless all studies have it.
- If the studies have different titles for a name, each title holds only in its own study's figures.
- The settings in `MUST_AGREE` would change the results of the other studies, so they must be equal.
- So must `simulation.steps`, unless it follows from a parameter, which is then a factor of the experiment.
- Any other setting, such as an outcome, is taken from the study that sets it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from quorumlab.flows.config.default_replicates import with_default_replicates
from quorumlab.flows.config.points import StudyPoints
from quorumlab.sim_core.compat.labels import current_label
from quorumlab.sim_core.config import ExperimentConfig
from quorumlab.sim_core.config.design import NoDesign
from quorumlab.sim_core.config.figures import SECTION as FIGURES
from quorumlab.sim_core.errors import ConfigurationError
from quorumlab.sim_core.runs.derived import ABSENT, part_at
from quorumlab.sim_core.runs.plan import MAX_LABEL, Point
from quorumlab.sim_core.runs.point_maker import changed_settings, own_steps
from quorumlab.sim_core.runs.slices import PART, conditions_of
from quorumlab.sim_core.schema import Frozen
from quorumlab.sim_core.text.early_warnings import note_early

MUST_AGREE = (
    "model",
    "experiment.seed",
    "experiment.seeds",
    "experiment.until",
    "uncertainty",
    "calibrate",
    "comparison.where",
    "validation.expectations",
)
TITLES = "titles"
LENGTH = "simulation.steps"
MAX_TITLE = 50
"""It leaves room for the hash in a generated name."""
Values = dict[str, Any]


class Study(NamedTuple):
    """A composed study."""

    config: ExperimentConfig
    expanded: StudyPoints
    example: Sequence[str]
    """The overrides of its first point."""


def joined(studies: Mapping[str, Study], defaults: Mapping[str, Any]) -> Study:
    """Return the experiment that has the points of several studies.

    Args:
        studies: The studies, by name.
        defaults: The composed values without any study. They tell which settings a study sets.

    Raises:
        ConfigurationError: the studies contradict each other.
    """
    dumps = {name: study.config.model_dump(mode="json") for name, study in studies.items()}
    for key in MUST_AGREE:
        _agreed(key, {name: part_at(values, key) for name, values in dumps.items()})
    if any(own_steps(values) is None for values in dumps.values()):
        _agreed(LENGTH, {name: part_at(values, LENGTH) for name, values in dumps.items()})
    first, _, example = next(iter(studies.values()))
    decided = _decided(studies)
    sections = type(first).model_fields.keys() - first.settings.model_fields.keys()
    merged = {}
    for section in sorted(sections):
        default = type(first).model_fields[section].get_default(call_default_factory=True)
        if isinstance(default, Frozen):
            default = default.model_dump(mode="json") | (defaults.get(section) or {})
        else:
            default = defaults.get(section, ABSENT)
        values = {name: dump.get(section, {}) for name, dump in dumps.items()}
        merged[section] = _merged(section, values, default, decided)
    config = first.with_settings(merged)
    points: list[Point] = []
    aliases: dict[str, str] = {}
    baselines = []
    for name, study in studies.items():
        labels = _add_points(points, name, study, config)
        aliases |= {_within(name, old): label for old, label in labels.items()}
        baseline = study.config.comparison.baseline
        if baseline is not None:
            baselines.append(labels.get(current_label(baseline, list(labels)), baseline))
    # A baseline from the command may name a study, or a point of any of them.
    baseline = next((x for x in baselines if x in aliases), next(iter(baselines), None))
    comparison = config.comparison.model_copy(update={"baseline": baseline})
    return Study(
        config.model_copy(update={"comparison": comparison}), StudyPoints(points, aliases), example
    )


def _within(study: str, label: str) -> str:
    return f"{study}_{label}" if label else study


def _add_points(
    points: list[Point], name: str, study: Study, config: ExperimentConfig
) -> dict[str, str]:
    """Append a study's points. Return their new labels by the old labels and aliases.

    The empty label stands for the study's first point.
    """
    base = config.model_dump(mode="json")
    fields = config.settings.model_fields
    of_study = config.model_copy(update={key: getattr(study.config, key) for key in fields})
    labels: dict[str, str] = {}
    for point in study.expanded.points or [Point(label=name)]:
        old = point.label if study.expanded.points else ""
        label = _within(name, old)
        labels[old] = label if len(label) <= MAX_LABEL else f"p{len(points) + 1}"
        labels.setdefault("", labels[old])
        settings = changed_settings(base, of_study.with_settings(point.settings))
        parts = (name, *(_within(name, part) for part in point.parts))
        points.append(Point(label=labels[old], settings=settings, parts=parts))
    aliases = {alias: labels[old] for alias, old in study.expanded.aliases.items() if alias}
    return aliases | labels


def _decided(studies: Mapping[str, Study]) -> Values:
    """Return the settings that have a rule of their own, by dotted key."""
    sections = [study.config.experiment for study in studies.values()]
    counts = {
        with_default_replicates(each.config).experiment.replicates for each in studies.values()
    }
    replicates = max(counts)
    if len(counts) > 1:
        note_early(f"the studies differ in experiment.replicates, so all points get {replicates}")
    titles = dict.fromkeys(section.title for section in sections)
    names = {section.name for section in sections}
    return {
        "experiment.replicates": replicates,
        "experiment.has_default_replicates": all(each.has_default_replicates for each in sections),
        "experiment.title": "-".join(titles)[:MAX_TITLE] if len(titles) > 1 else sections[0].title,
        # The name in one study's file belongs to the experiment of that study alone.
        "experiment.name": sections[0].name if len(names) == 1 else None,
        "experiment.question": None,
        "experiment.labels": None,  # the points have their labels already
        "comparison.baseline": None,
        "design": _design(studies),
        FIGURES: _figures(studies),
        TITLES: {
            key: title
            for name, study in studies.items()
            for key, title in _titles_of(name, study).items()
            if key not in _disputed_titles(studies)
        },
    }


def _design(studies: Mapping[str, Study]) -> Values:
    """Return the design that all studies have, or none. Its points have been made already."""
    designs = {name: study.config.design for name, study in studies.items()}
    for name, design in designs.items():
        if design.kind in ("morris", "saltelli"):
            raise ConfigurationError(
                f"design={design.kind} makes all points of an experiment. Run the study {name} alone"
            )
    dumps = {name: design.model_dump(mode="json") for name, design in designs.items()}
    first, *others = dumps.values()
    if any(dump.get("seed_per_point") for dump in dumps.values()):
        _agreed("design", dumps)
    return first if all(other == first for other in others) else NoDesign().model_dump(mode="json")


def _titles_of(name: str, study: Study, titles: Mapping[str, str] | None = None) -> dict[str, str]:
    """Return titles of a study, by default its general ones, for the names in the whole experiment."""
    points = study.expanded.points
    own = {each for point in points for each in (point.label, *point.parts)}
    settings = {key.rpartition(".")[2] for point in points for key in point.settings}
    found = {}
    for key, title in (study.config.named_titles if titles is None else titles).items():
        plain = key.removeprefix(f"{PART}=")
        if plain in own:
            found[_within(name, plain)] = title
        if plain not in own or key in settings:  # a part may be named after its factor
            found[key] = title
    return found


def _disputed_titles(studies: Mapping[str, Study]) -> set[str]:
    pairs = {pair for name, study in studies.items() for pair in _titles_of(name, study).items()}
    return {key for key, n in Counter(key for key, _ in pairs).items() if n > 1}


def _figures(studies: Mapping[str, Study]) -> Values:
    figures: Values = {}
    for name, study in studies.items():
        for title, figure in study.config.named_figures.items():
            others = [other.config.named_figures.get(title) for other in studies.values()]
            is_unique = sum(other is not None for other in others) == 1
            if isinstance(figure, str):  # a function would get the points of all studies
                if all(other == figure for other in others):
                    figures[title] = figure
                else:
                    note_early(
                        f"the function figures.{title} of the study {name} is not drawn. To draw "
                        f"it, run +study={name} alone afterwards, which reuses these runs"
                    )
                continue
            values = figure.model_dump(mode="json", exclude_defaults=True)
            parts = conditions_of(figure.where).get(PART)
            own_parts = list(dict.fromkeys(p for x in study.expanded.points for p in x.parts))
            roles = (figure.x, *figure.color, *figure.facet, *figure.relative_to)
            if parts is None and own_parts and PART in roles:
                # With the whole study as its only part, the figure would average the study's own parts.
                parts = own_parts
            if parts is None and all(other == figure for other in others):
                figures[title] = values
                continue
            if PART in figure.relative_to:
                control = _within(name, str(figure.relative_to[PART]))
                values["relative_to"] = figure.relative_to | {PART: control}
            where = figure.where | {PART: [_within(name, part) for part in parts or [""]]}
            own = _titles_of(name, study)
            disputed = {key: own[key] for key in own if key in _disputed_titles(studies)}
            values[TITLES] = disputed | _titles_of(name, study, figure.titles)
            figures[title if is_unique else _within(name, title)] = values | {"where": where}
    return figures


def _merged(key: str, values: Values, default: Any, decided: Values) -> Any:
    """Merge the studies' values of a key. A study that has the default gives way to the others."""
    if key in decided:
        return decided[key]
    parts = list(values.values())
    are_sections = all(isinstance(part, dict) for part in parts)
    if are_sections and len({repr(part.get("kind")) for part in parts}) == 1:
        return {
            name: _merged(
                f"{key}.{name}",
                {study: part[name] for study, part in values.items() if name in part},
                default.get(name, ABSENT) if isinstance(default, dict) else ABSENT,
                decided,
            )
            for name in dict.fromkeys(name for part in parts for name in part)
        }
    changed = {study: part for study, part in values.items() if not _is_default(part, default)}
    return _agreed(key, changed) if changed else parts[0]


def _is_default(value: Any, default: Any) -> bool:
    """Return whether a value is its default. Of a config group, only the option is compared."""
    if isinstance(value, dict) and isinstance(default, dict) and "kind" in value:
        return bool(value["kind"] == default.get("kind"))
    return bool(value == default or (default is ABSENT and value in (None, [], {})))


def _agreed(key: str, values: Values) -> Any:
    """Return the value that all these studies have.

    Raises:
        ConfigurationError: two of them differ.
    """
    (first, value), *others = values.items()
    for name, other in others:
        if other != value:
            raise ConfigurationError(
                f"the studies {first} and {name} differ in {key}, but one experiment can have only "
                "one value there. Give them the same value, for example by setting it in the "
                "command, or run each study with its own command"
            )
    return value
