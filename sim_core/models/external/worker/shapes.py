"""The shapes of Python models: what parameters each takes, and how it is started."""

from __future__ import annotations

import inspect
import re
import sys
import types
from collections.abc import Iterator
from inspect import Parameter
from typing import Any, NamedTuple

from . import arguments
from .arguments import EMPTY, call, class_of, converted, parameters_of
from .hooks import is_from
from .hydra_app import describe_app, is_hydra_app, run_app
from .loading import find
from .protocol import NeedsWrapper, Values
from .source import returned_names, source_of
from .stepping import RUN_METHODS, AgentPyDriver, Driver, reporters_of

SETUP_METHODS = ("setup", "initialize", "initialise")
MORE_THAN_STEPS = re.compile(r"self\.(?!step\(|run_for\(|run_until\(|running\b)\w+(\(| [-+*]?= )")

OWN_END = re.compile(
    r"^ *(?:while [^:\n]*self\.\w|if .*self\..*:\s+(?:break|return)\b)", re.MULTILINE
)


class Finished(NamedTuple):
    """What a call has returned, and the object whose method it was."""

    value: Any
    model: Any = None


class Function:
    """A function, which is called once."""

    def __init__(self, factory: Any) -> None:
        self.factory, self.parameters = factory, parameters_of(factory)
        self.names = [] if inspect.isclass(factory) else returned_names(factory)
        """Names for the parts of a returned tuple."""

    def describe(self) -> Values:
        """Return parameters and capabilities."""
        return dict(arguments.describe(self.parameters), kind="function")

    def start(self, given: Values, request: Values) -> Driver | Finished:
        """Run the model, or return it ready for its first step."""
        return Finished(call(self.factory, self.parameters, given, request["classes"]))


class HydraApp(Function):
    """A function that is decorated with `hydra.main`."""

    def describe(self) -> Values:
        """Return the keys of its configuration."""
        found = describe_app(self.factory)
        return dict(found, kind="hydra", known={"app": found})

    def start(self, given: Values, request: Values) -> Finished:
        """Run the application."""
        return Finished(run_app(self.factory, given, request["known"]["app"]))


class Runnable(Function):
    """A class with a method that does the whole run. Each parameter goes to where it is named."""

    def __init__(self, factory: Any, method: str) -> None:
        super().__init__(factory)
        function = getattr(factory, method)
        if inspect.isfunction(inspect.getattr_static(factory, method)):
            function = types.MethodType(function, factory)
        self.method, self.names = method, returned_names(function)
        self.of_class, self.of_method = self.parameters, parameters_of(function)
        self.parameters = {**self.of_method, **self.of_class}

    def describe(self) -> Values:
        """Return the parameters of constructor and method."""
        found = super().describe()
        for name in self.of_class.keys() & self.of_method.keys() & found["parameters"].keys():
            del found["parameters"][name]  # it has two defaults
            found["others"].append(name)
        found["others"] += arguments.inherited_by(self.factory)
        return found

    def start(self, given: Values, request: Values) -> Finished:
        """Make the model and run it."""
        takes_any = any(each.kind is each.VAR_KEYWORD for each in self.of_class.values())
        first = {
            k: v
            for k, v in given.items()
            if k in self.of_class or (takes_any and k not in self.of_method)
        }
        second = {k: v for k, v in given.items() if k in self.of_method or k not in first}
        model = call(self.factory, self.of_class, first, request["classes"])
        value = call(getattr(model, self.method), self.of_method, second, request["classes"])
        return Finished(value, model)


class Stepwise(Function):
    """A class with `step()`, such as a Mesa model."""

    def __init__(self, factory: Any) -> None:
        super().__init__(factory)
        self.simulator = (
            self.parameters.pop("simulator", None) if is_from(factory, "mesa") else None
        )
        self.scenario = _scenario_of(factory, self.parameters.get("scenario"))
        self.of_class = self.parameters
        if self.scenario is not None:
            defaults = dict(self.scenario._scenario_defaults, rng=None)  # noqa: SLF001
            self.of_class = {
                k: v for k, v in self.of_class.items() if k not in ("scenario", *defaults)
            }
            self.parameters = dict(self.of_class)
            for name, default in defaults.items():
                self.parameters[name] = Parameter(name, Parameter.KEYWORD_ONLY, default=default)

    def describe(self) -> Values:
        """Return parameters and capabilities."""
        found = super().describe()
        found["others"] += arguments.inherited_by(self.factory)
        return dict(
            found, kind="class", warnings=list(_skipped_work(self.factory)), is_stepwise=True
        )

    def start(self, given: Values, request: Values) -> Driver:
        """Make the model, with the scenario and simulator that Mesa would give it."""
        given, classes = dict(given), request["classes"]
        if self.scenario is not None:
            values = {name: given.pop(name) for name in list(given) if name not in self.of_class}
            given["scenario"] = call(self.scenario, self.parameters, values, classes)
        if self.simulator is not None:
            from mesa.experimental import devs

            is_continuous = "DEVSimulator" in str(self.simulator)
            given["simulator"] = devs.DEVSimulator() if is_continuous else devs.ABMSimulator()
        model = call(self.factory, self.of_class, given, classes)
        return Driver(
            model, request["collect"]["attributes"], self.parameters, given.get("simulator")
        )


def _skipped_work(factory: Any) -> Iterator[str]:
    """Yield warnings about methods that the author probably calls, and stepping does not."""
    for name in (*SETUP_METHODS, *RUN_METHODS):
        method, place = getattr(factory, name, None), f"{factory.__name__}.{name}"
        if not inspect.isfunction(method):
            continue
        if name in RUN_METHODS:
            if MORE_THAN_STEPS.search(source_of(method)):
                yield f"{place}() does more than take steps, and is not called. To run it, name {place} in --model."
            elif OWN_END.search(source_of(method).replace("self.running", "")):
                yield f"{place}() decides when a run ends, and is not called: runs take simulation.steps. To run it, name {place} in --model."
        elif f".{name}(" not in "".join(map(source_of, factory.__mro__)):
            yield f"{place}() is not called. If the model needs it, call it in __init__."


def _scenario_of(factory: Any, parameter: Parameter | None) -> Any:
    """Return the Mesa scenario class that defines a model's parameters, or None."""
    if parameter is None:
        return None
    source, names = source_of(factory.__init__), vars(sys.modules[factory.__module__])
    called = [value for name, value in names.items() if re.search(rf"\b{name}\(", source)]
    candidates = [
        parameter.default,
        *called,
        class_of(parameter.annotation, parameter.default),
        *names.values(),
    ]
    classes = filter(inspect.isclass, candidates)
    return next((each for each in classes if getattr(each, "_scenario_defaults", None)), None)


class AgentPy(Function):
    """An AgentPy model, which takes its parameters, steps and seed as one dictionary."""

    def describe(self) -> Values:
        """Return its capabilities. It does not declare parameters."""
        is_stepwise = self.factory.run.__module__ == "agentpy.model"
        return {
            "kind": "agentpy",
            "others": ["seed", "steps"],
            "takes_any": True,
            "is_stepwise": is_stepwise,
        }

    def start(self, given: Values, request: Values) -> Driver | Finished:
        """Set the model up, or call a `run()` of its own."""
        values = converted(given, EMPTY)
        if not self.describe()["is_stepwise"]:
            model = self.factory(values)
            returned = model.run()
            return Finished(reporters_of(model) or returned, model)
        model = self.factory({"steps": request["steps"], **values})
        model.sim_setup()
        return AgentPyDriver(model, request["collect"]["attributes"])


def shape_of(module: Any, name: str) -> Function:
    """Return the model with a name in a module.

    Raises:
        NeedsWrapper: it is a class without a known method to run it.
    """
    factory = find(module, name)
    owner, _, method = name.rpartition(".")
    if owner and inspect.isfunction(factory) and "self" in parameters_of(factory):
        return (
            Stepwise(find(module, owner))
            if method == "step"
            else Runnable(find(module, owner), method)
        )
    if not inspect.isclass(factory):
        return HydraApp(factory) if is_hydra_app(factory) else Function(factory)
    if is_from(factory, "agentpy"):
        return AgentPy(factory)
    own = [
        name
        for name, member in inspect.getmembers(factory, inspect.isroutine)
        if not name.startswith("_")
        and not str(getattr(member, "__module__", "")).startswith("mesa.model")
    ]
    run = next((name for name in RUN_METHODS if name in own), None)
    reports_steps = (
        is_from(factory, "mesa")
        or "metrics" in own
        or "datacollector" in source_of(factory.__init__)
    )
    if run and not ("step" in own and reports_steps):
        return Runnable(factory, run)
    if hasattr(factory, "step") or "self.step" in source_of(factory.__init__):
        return Stepwise(factory)
    raise NeedsWrapper(
        f"{name} has neither step() nor run(). If one method runs it, name that, as in {name}.{[*own, 'METHOD'][0]}"
    )
