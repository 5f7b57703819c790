"""The lines of a script that seed and start a model of each kind, and report its results."""

from __future__ import annotations

import keyword
import math
from collections.abc import Iterator
from dataclasses import dataclass

from quorumlab.sim_core.text.infinity import as_literal
from quorumlab.sim_core.user_models.loaded_model import LoadedModel
from quorumlab.sim_core.user_models.model_process.calling.intervention import assignments
from quorumlab.sim_core.user_models.model_process.calling.seeds import PLAIN
from quorumlab.sim_core.user_models.model_process.commands import command_of
from quorumlab.sim_core.user_models.model_process.generators import derived_seed
from quorumlab.sim_core.user_models.model_process.messages import Request
from quorumlab.sim_core.user_models.model_process.program_lines import REQUEST_KEYS
from quorumlab.sim_core.user_models.model_process.protocol import Values
from quorumlab.sim_core.user_models.request import binding_of
from quorumlab.sim_core.user_models.settings import ExternalSettings

Lines = Iterator[str]
MAX_REPORTED_STEPS = 200
NOTE_PROGRESS = "earlier = progress(model)"
SEEDING = {
    "random": "random.seed({seed})",
    "numpy.random": "numpy.random.seed({seed})",
    "torch": "torch.manual_seed({seed})",
    "numba": "seed_numba({seed}, {second})",
    "ciw": "state = random.getstate(); ciw.seed({seed}); random.setstate(state)",
}


@dataclass(frozen=True)
class Found:
    """What the run itself has shown."""

    metrics: list[str]
    source: str | None = None
    """Where a call's results were, unless it returned them: `printed`, `held`, or `any` if unknown."""
    mesa_seed: int | None = None
    """The seed that quorumlab gave to the first Mesa model that had none."""


@dataclass(frozen=True)
class MainFunction:
    """Writes the lines for one run. `spelled` has the model's arguments as code."""

    settings: ExternalSettings
    loaded: LoadedModel
    request: Request
    spelled: Values
    found: Found
    steps: int

    def lines(self) -> Lines:
        """Yield the lines, without indentation."""
        yield from self._preparation()
        yield from self._run()

    def _preparation(self) -> Lines:
        if self.request.get("intervention", {}).get("apply"):
            yield "start_folder = os.getcwd()"
        if binding_of(self.settings).is_python:
            yield from self._load_and_seed()
        elif self.settings.python:
            yield "use_this_python()"
        if file := self.settings.collect.file:
            yield f"pattern = os.path.join(glob.escape(os.getcwd()), {file!r})"
            yield "before = files_like(pattern)"

    def _run(self) -> Lines:
        binding = binding_of(self.settings)
        by_kind = {
            "command": self._command,
            "program": self._program,
            "script": self._script,
            "steps": self._steps,
        }
        is_agentpy_stepped = binding.kind == "agentpy" and not binding.method
        yield from by_kind.get(binding.kind, self._agentpy if is_agentpy_stepped else self._call)()

    def _report(self, places: list[str], length: str = "") -> Lines:
        if self.settings.collect.file:
            yield "flush_files()"
            yield "((path, _),) = files_like(pattern) - before"
            places = [f"*in_file(path, {self.settings.collect.names!r}{self._patterns()})", *places]
        yield self._last_line(places, length)

    def _last_line(self, places: list[str], length: str) -> str:
        return f"report({', '.join(['METRICS', *places, *[f'length={length}'] * bool(length)])})"

    def _load_and_seed(self) -> Lines:
        spelled, seed, libraries = (
            self.spelled,
            self.request["seed"],
            self.loaded.description["libraries"],
        )
        names = ["random", *(["numpy.random"] if self.loaded.description["may_use_numpy"] else [])]
        names += [name for name in ("torch", "numba", "ciw") if name in libraries]
        is_shared, is_passed = self.request["seeding"] == "shared", self.request["is_seed_passed"]
        derived = {name: seed if is_shared else derived_seed(seed, name) for name in names}
        seeds = derived | ({} if is_passed else {name: seed for name in names if name in PLAIN})
        imports = [f"import {name}" for name in names if name not in ("random", "numba")]
        if spelled:
            yield f"sys.argv[:] = [{spelled['location']!r}]"
            first, *others = spelled["folders"]
            yield f"sys.path.insert(0, os.path.abspath({first!r}))"
            yield from (f"sys.path.append(os.path.abspath({folder!r}))" for folder in others)
            if self.request["has_edits"] or not self.loaded.description["known"]["is_shared"]:
                yield from (*imports, *_seeding(seeds))
                imports = []
            yield from spelled["imports"]
            yield "gc.freeze()  # only for speed: the collector skips what the imports have made"
        yield from imports
        yield from _seeding(
            {k: v for k, v in seeds.items() if k not in spelled.get("drawn_at_import", ())}
        )
        if (first_seed := self.found.mesa_seed) is None:
            return
        if first_seed != seed or is_shared:
            yield f"seed_mesa({first_seed}, {seed})"
            return
        yield "def seed_globals():  # Mesa gets the run's seed, so these get others"
        yield from (
            f"    {line}" for line in _seeding({k: v for k, v in derived.items() if k in PLAIN})
        )
        yield f"seed_mesa({seed}, {seed}, seed_globals)"

    def _patterns(self) -> str:
        patterns = self.settings.collect.patterns
        return f", {patterns!r}" if patterns else ""

    def _in_text(self, text: str) -> str:
        return f"in_text({text}{self._patterns()})"

    def _attributes(self, holder: str) -> list[str]:
        names = self.settings.collect.attributes
        return [f"attributes({holder}, {names!r})"] if names else []

    def _command(self) -> Lines:
        command, variables = command_of(self.settings.program, self.request)
        yield f"printed = shell({', '.join([repr(command), *(f'{k}={v!r}' for k, v in variables.items())])})"
        yield from self._report([] if self.settings.collect.file else [self._in_text("printed")])

    def _program(self) -> Lines:
        request = {key: self.request.get(key) for key in REQUEST_KEYS}
        yield f"for result in answers({self.settings.program!r}, {as_literal(request)}):"
        yield "    step = result.get('step', 0)"
        yield f"    if not result.get('done') and {self._is_reported()}:"
        yield "        report_step(step, METRICS, result['metrics'], {'result': result['metrics']})"
        if self.steps < self.request["steps"]:
            yield from (f"    if step >= {self.steps}:", "        break")
        yield "report(METRICS, result['metrics'], {'result': result['metrics']})"

    def _script(self) -> Lines:
        notebook = ", NOTEBOOK" if self.request["notebook"] else ""
        yield "with capturing() as printed:"
        yield f"    model = run_as_main({self.settings.program!r}{notebook})"
        places = self._attributes("model")
        if (not places or self.settings.collect.patterns) and not self.settings.collect.file:
            places += ["model"] if self.found.source == "held" else [self._in_text("printed[0]")]
        yield from self._report(places)

    def _call(self) -> Lines:
        binding, spelled, source = binding_of(self.settings), self.spelled, self.found.source
        if binding.kind == "hydra":
            calls = [f"result = run_hydra({spelled['app']}, {spelled['overrides']!r})"]
        elif binding.method:
            calls = [f"model = {spelled['call']}", f"result = {spelled.get('run', 'model.run()')}"]
        else:
            calls = [f"result = {spelled['call']}"]
        calls.append("result = list(result) if inspect.isgenerator(result) else result")
        is_printed = source in ("printed", "any") and not self.settings.collect.file
        yield from (
            ["with capturing() as printed:", *(f"    {line}" for line in calls)]
            if is_printed
            else calls
        )
        names = self.settings.collect.names or [
            name or f"result.{n}" for n, name in enumerate(binding.names)
        ]
        places = ["model.reporters"] if binding.kind == "agentpy" else []
        places += [f"named_parts(result, {names!r})"] if names else []
        places += (
            ["*agentpy_tables(result)"] if "agentpy" in self.loaded.description["libraries"] else []
        )
        held = ["*held_by(result)", *["*held_by(model)"] * bool(binding.method)]
        places += held if source == "held" else []
        places += [
            "result",
            "{'result': result}",
            *self._attributes("model" if binding.method else "result"),
        ]
        places += held if source == "any" else []
        yield from self._report(places + [self._in_text("printed[0]")] * is_printed)

    def _is_reported(self) -> str:
        every = math.ceil(self.steps / MAX_REPORTED_STEPS)
        return f"step % {every} == 0" if every > 1 else "step"

    def _intervention(self) -> Lines:
        if (change := self.request.get("intervention")) is None:
            return
        if change["apply"] is not None:
            values = f", **{as_literal(change['values'])}" if change["values"] else ""
            lines = [f"function_in({change['apply']!r}, start_folder)(model{values})"]
        else:
            lines = [
                f"model.{path} = {as_literal(value)}"
                if path.isidentifier() and not keyword.iskeyword(path)
                else f"assign(model, {path!r}, {as_literal(value)})"
                for path, value in assignments(change["values"])
            ]
        if lines:
            yield f"if step == {change['step']}:"
            yield from (f"    {line}" for line in lines)

    def _loop(self, going_on: str, lines: list[str], places: list[str]) -> Lines:
        yield "step = 0"
        yield f"while step < {self.steps}{going_on}:"
        yield from (f"    {line}" for line in (*self._intervention(), *lines, "step += 1"))
        report = f"report_step({', '.join(['step', 'METRICS', *places])})"
        is_always = self._is_reported() == "step"
        yield from (
            [f"    {report}"]
            if is_always
            else [f"    if {self._is_reported()}:", f"        {report}"]
        )

    def _steps(self) -> Lines:
        binding, spelled = binding_of(self.settings), self.spelled
        has_mesa = "mesa" in self.loaded.description["libraries"]
        if "simulator" in spelled:
            yield f"simulator = {spelled['simulator']}"
        yield f"model = {spelled['call']}"
        step = (
            f"take_step(model{', simulator' * ('simulator' in spelled)})"
            if has_mesa
            else "model.step()"
        )
        if "call_step" in spelled:
            yield f"call_step = {spelled['call_step']}"
            step = "call_step(model)"
        named = (
            f"named = {self._attributes('model')[0]}" if self.settings.collect.attributes else ""
        )
        if binding.source == "metrics":
            reads = ["result = model.metrics()", *filter(None, [named])]
            places = ["result", "{'result': result}", *["named"] * bool(named)]
            yield from self._loop(_going_on(binding.stop_when), [step, *reads], places)
            yield from ("if step == 0:", *(f"    {line}" for line in reads))
            yield from self._report(places, "step")
            return
        places = [
            "*collected(model)",
            "getattr(model, 'metrics', None)",
            "result",
            *["named"] * bool(named),
        ]
        places += ["*recorded(model)"] * (has_mesa and binding.source in (None, "recorder"))
        places += ["count_of(model)", "model"]
        yield "result, earlier = None, {}"
        lines = [NOTE_PROGRESS, f"result = {step}", *filter(None, [named])]
        yield from self._loop(_going_on(binding.stop_when), lines, places)
        yield from ("if step == 0:", f"    {named}") if named else ()
        again = "True" if "*" in binding.read_again else f"name in {list(binding.read_again)!r}"
        is_behind = "step == 0 or progress(model)[name] == earlier.get(name)"
        if self.settings.collect.again is False:  # only if it has never collected
            is_behind = "progress(model)[name] == (0, id(None), id(None))"
        yield "for name, collector in collectors(model).items():"
        yield f"    if {f'{again} or ' * bool(binding.read_again)}{is_behind}:"
        yield "        collect_last(collector, model)"
        yield from self._report(places, "step")

    def _agentpy(self) -> Lines:
        yield f"model = {self.spelled['call']}"
        yield "model.sim_setup()"
        places = ["logged(model)", *self._attributes("model")]
        yield from self._loop(" and model.running", ["model.sim_step()"], places)
        yield "model.end()"
        yield from self._report(["model.reporters", *places], "step")


def _seeding(seeds: dict[str, int]) -> Lines:
    for name, seed in seeds.items():
        yield from SEEDING[name].format(seed=seed, second=derived_seed(seed, "random")).split("; ")


def _going_on(stop_when: str | None) -> str:
    if stop_when == "never":
        return ""
    if stop_when is None:
        return " and str(getattr(model, 'running', True)) != 'False'"
    if stop_when == "not running":
        return " and getattr(model, 'running', True)"
    negation, _, name = stop_when.rpartition(" ")
    return f" and {'' if negation else 'not '}attributes(model, [{name!r}])[{name!r}]"
