"""Note what Mesa's DataCollector does not keep: the step of each collection, and its agents' types.

The notes are an attribute of the collector, so a checkpoint has them too.
"""

from __future__ import annotations

import functools
from operator import itemgetter
from typing import Any, Callable

from .hooks import when_imported
from .protocol import Values

NOTES = "_quorumlab_notes"
DATA = ("model_vars", "_agent_records", "_agenttype_records", "tables", NOTES)
"""The attributes of a collector that hold what it has collected."""

Reader = Callable[[Any, Any, Values], None]
"""Gets the model, the step and the notes, whenever agents have been collected."""
_READERS: list[Reader] = []


def watch_collectors(*readers: Reader) -> None:
    """Take notes after each collection in this process. The readers replace earlier ones."""
    _READERS[:] = readers
    _begin_to_watch()


@functools.lru_cache
def _begin_to_watch() -> None:
    when_imported("mesa.datacollection", lambda module: _watch(module.DataCollector))


def _watch(kind: Any) -> None:
    collect = kind.collect

    @functools.wraps(collect)
    def noted(collector: Any, model: Any, *arguments: Any, **keywords: Any) -> Any:
        result = collect(collector, model, *arguments, **keywords)
        _note(collector, model)
        return result

    kind.collect = noted


def notes_of(collector: Any) -> Values:
    """Return `steps`, one for each collection, and `types`: ids and types by step and by the class that was asked."""
    return vars(collector).get(NOTES) or {"steps": [], "types": {}, "last": {}}


def catch_up(collector: Any, model: Any) -> None:
    """Note a collection that has passed unseen, as in a subclass with a `collect` of its own."""
    notes, newest = notes_of(collector), _newest(collector)
    unseen = [step for step, kind, _ in newest if (step, kind.__name__) not in notes["types"]]
    if unseen or _n_rows(collector) > notes.get("n_rows", 0):
        _note(collector, model, *unseen[:1])


def _n_rows(collector: Any) -> int:
    return max(map(len, collector.model_vars.values()), default=0)


def _note(collector: Any, model: Any, step: Any = None) -> None:
    notes = vars(collector)[NOTES] = notes_of(collector)
    notes["steps"].append(clock_of(model, len(notes["steps"])) if step is None else step)
    notes["n_rows"], newest = _n_rows(collector), _newest(collector)
    for reader in _READERS if newest else ():
        reader(model, newest[0][0], notes)
    for key, kind, rows in newest:
        ids, name = list(map(itemgetter(1), rows)), kind.__name__
        if name not in notes["last"] or ids != notes["last"][name][0]:
            notes["last"][name] = ids, types_of(ids, model, kind)
        notes["types"][key, name] = notes["last"][name]


def _newest(collector: Any) -> list[tuple[Any, type, list[Any]]]:
    found: list[tuple[Any, type, list[Any]]] = []
    if records := getattr(collector, "_agent_records", None):
        step = next(reversed(records))
        found.append((step, object, records[step]))
    if records := getattr(collector, "_agenttype_records", None):
        step = next(reversed(records))
        found += [(step, kind, rows) for kind, rows in records[step].items()]
    return found


def clock_of(model: Any, default: int) -> Any:
    """Return the step as the model's version of Mesa counts it."""
    base = next((each for each in type(model).__mro__ if each.__module__ == "mesa.model"), None)
    if base is None:
        return default
    if hasattr(base, "run_for"):
        return model.time
    if hasattr(base, "_wrapped_step"):
        return model.steps
    return getattr(model, "_steps", getattr(getattr(model, "schedule", None), "steps", default))


def types_of(ids: list[Any], model: Any, kind: type) -> list[str | None]:
    """Return the classes of the model's agents with these ids, by name."""
    held = getattr(getattr(model, "schedule", None), "agents", None) or getattr(model, "agents", ())
    agents = [agent for agent in held or () if isinstance(agent, kind)]
    own = [getattr(agent, "unique_id", None) for agent in agents]
    names: list[str | None] = [type(agent).__name__ for agent in agents]
    return names if own == ids else list(map(dict(zip(own, names)).get, ids))
