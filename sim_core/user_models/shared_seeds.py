"""Warn of a seed that all replicates of a point share.

With `parameters.settings={rule: fixed, seed: 3}`, every replicate gets the seed 3, because a value that
the user has set stays. The replicates may still differ a little, through another generator. Their spread
is then far too small, and equal means differ with p < .0001.

So this module looks at the parameters that the runs have got, at any depth, and not at their results. It
works on stored settings whenever an experiment is read, because experiments share runs: one run may be the
only replicate in one experiment, and one of ten in another. There is no warning

- for a point with one replicate;
- for a seed that is drawn, or that the experiment sweeps while all else stays the same;
- if the user has said which parameters take seeds, with `seed_parameter` or `further_seeds`.

The settings do not show the defaults inside objects. The binding has the warnings about those
(`detection/seeds.py`), and they are passed on from here.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from operator import itemgetter
from typing import Any

from quorumlab.sim_core.model_interface.seeds import PointSeeds
from quorumlab.sim_core.model_interface.warm_ups import INTERVENTION
from quorumlab.sim_core.text.doubts import Doubt, merged
from quorumlab.sim_core.user_models.binding import FURTHER_PLACES, LIKE_A_SEED
from quorumlab.sim_core.user_models.detection.seeds import has_usual_name
from quorumlab.sim_core.user_models.model_process.nested import with_values
from quorumlab.sim_core.user_models.parameters import leaves, with_literals

Stored = Mapping[str, Any]
IS_SET = "seed-is-set"
OF_THE_BINDING = (
    "constant-seed",
    "constant-further-seeds",
    "seeds-in-list",
    "seed-in-object",
    "seed-in-default",
)


def shared_seed_doubts(points: Sequence[PointSeeds]) -> list[Doubt]:
    """Return the warnings about the seeds that the replicates of some points share."""
    if all(point.n_replicates < 2 for point in points):
        return []
    fixed = [dict(_fixed_seeds(point.settings)) for point in points]
    swept = _swept(points, fixed)
    doubts: list[Doubt] = []
    shared: dict[str, Stored] = {}
    for point, seeds, own_swept in zip(points, fixed, swept, strict=True):
        if point.n_replicates < 2:
            continue
        stored = (point.settings.get("binding") or {}).get("doubts", ())
        of_binding = [Doubt.from_json(each) for each in stored if each["code"] in OF_THE_BINDING]
        doubts += of_binding
        named = tuple(f"{subject}." for each in of_binding for subject in each.subjects)
        for path in seeds:
            is_varied = path in own_swept or point.varies(f"parameters.{path}")
            if not (is_varied or f"{path}.".startswith(named)):
                shared.setdefault(path, point.settings)
    return [*merged(doubts), *([_doubt(shared)] if shared else [])]


def without_seed_doubts(details: dict[str, Any]) -> dict[str, Any]:
    """Return a run's details without the warnings that only its experiment can judge."""
    warnings = details.get("warnings", ())
    codes = (IS_SET, *OF_THE_BINDING)
    kept = [each for each in warnings if isinstance(each, str) or each["code"] not in codes]
    return details if len(kept) == len(warnings) else details | {"warnings": kept}


def _parameters(settings: Stored) -> dict[str, Any]:
    return with_literals(settings.get("parameters") or {}, settings.get("classes") or {})


def _fixed_seeds(settings: Stored) -> Iterator[tuple[str, int]]:
    """Yield the place and the value of each seed that quorumlab leaves as it is."""
    binding = settings.get("binding") or {}
    seeded = [*filter(None, [binding.get("seed_parameter")]), *binding.get("further_seeds", ())]
    further = settings.get("further_seeds")
    is_declared = bool(settings.get("seed_parameter") or (seeded and further is not None))
    extras = [*binding.get("extras", ()), *binding.get("corrections", ())]
    replaced = [] if FURTHER_PLACES in extras else seeded
    for path, value in leaves(_parameters(settings)):
        if type(value) is not int or path in (*replaced, *binding.get("unlike_seeds", ())):
            continue
        is_like_a_seed = has_usual_name(path) or LIKE_A_SEED.fullmatch(path.rpartition(".")[2])
        if path in (further or ()) or (is_like_a_seed and not is_declared):
            yield path, value


def _swept(points: Sequence[PointSeeds], fixed: Sequence[dict[str, int]]) -> list[set[str]]:
    """Return the seeds of each point that have another value at a point that is otherwise the same."""
    groups: dict[str, dict[str, set[int]]] = {}
    of_points = []
    for point, seeds in zip(points, fixed, strict=True):
        values: dict[str, set[int]] = {}
        if seeds:
            others = with_values(_parameters(point.settings), dict.fromkeys(seeds))
            rest = [point.settings.get(key) for key in ("program", "classes", INTERVENTION)]
            values = groups.setdefault(repr([sorted(leaves(others), key=itemgetter(0)), rest]), {})
        for path, seed in seeds.items():
            values.setdefault(path, set()).add(seed)
        of_points.append(values)
    return [{path for path, own in values.items() if len(own) > 1} for values in of_points]


def _doubt(shared: Mapping[str, Stored]) -> Doubt:
    paths = list(shared)
    settings = shared[paths[0]]
    binding = settings.get("binding") or {}
    remedy = [f"parameters.{path}=null" for path in paths]
    is_found = (
        len(paths) == 1
        and has_usual_name(paths[0])
        and binding.get("kind") not in ("command", "program")
        and not (binding.get("seed_parameter") or binding.get("further_seeds"))
    )
    if not is_found:
        further = dict.fromkeys([*binding.get("further_seeds", ()), *paths])
        remedy.append(f"'further_seeds=[{','.join(further)}]'")
    advice = f"To give each replicate its own, set {' '.join(remedy)}"
    if _any_in_literal(paths, settings):
        advice += ". In a dictionary that you pass from Python, write None for that null instead"
    return Doubt(
        IS_SET,
        "All replicates share the seed in {subjects}, so intervals and p-values leave out the "
        "randomness that comes from it",
        tuple(f"parameters.{path}" for path in paths),
        f"{advice}.",
    )


def _any_in_literal(paths: Iterable[str], settings: Stored) -> bool:
    return any(isinstance(settings["parameters"][path.partition(".")[0]], str) for path in paths)
