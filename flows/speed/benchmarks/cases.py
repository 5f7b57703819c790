"""The cases of `quorumlab benchmark`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from quorumlab.flows.speed.benchmarks import everyday, pool, workloads
from quorumlab.flows.speed.benchmarks.measuring import Case
from quorumlab.flows.speed.benchmarks.parts import (
    draw,
    draw_on_all_processors,
    simulate_replicates,
    use_ledger,
)
from quorumlab.flows.speed.benchmarks.samples import Reading, measure_here, run_module, run_program
from quorumlab.flows.speed.benchmarks.shapes import Shape, scaled, shapes
from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.system.folders.temporary import TemporaryFolder
from quorumlab.sim_core.text.messages import expect_known

ALONE = ("executor=processes", "orchestrator=none", "tracking=off")
USUAL_STACK = "quorumlab.flows.speed.benchmarks.usual_stack"
NO_ISOLATION = "isolation=none"
DRAWN = "uncertainty.factors={parameters.arrivals: {distribution: lognormal, mean: 1, sd: 0.05}}"
PRIORS = "calibrate.factors={parameters.speed: {low: 1, high: 2}, parameters.arrivals: {low: 0.5, high: 1}}"


def run_network(runs: int, *overrides: str, nodes: int = 50, steps: int = 50) -> Reading:
    """Measure `quorumlab run` with replicates of the built-in model.

    Args:
        runs: the number of replicates.
        *overrides: further arguments for `quorumlab run`.
        nodes: the number of nodes in the network.
        steps: the number of steps in each run.
    """
    size = f"{{nodes: {nodes}, flows_per_node: 20, steps: {steps}}}"
    return run_program(f"experiment.replicates={runs}", f"simulation={size}", *overrides)


def run_shape(shape: Shape, *overrides: str) -> Reading:
    """Measure `quorumlab run` on a sweep, in a project that contains only the model's file."""
    file = Path(workloads.__file__)
    model = ("--model", f"{file.name}:{shape.model}")
    return run_program("-m", *model, *shape.overrides(), *overrides, files=[file])


def run_calibration(runs: int, *overrides: str) -> Reading:
    """Measure a calibration that fits a queue model to a mean wait, without a noise model."""
    file = Path(workloads.__file__)
    with TemporaryFolder() as folder:
        data = Path(folder, "observed.csv")
        data.write_text("metric,value\nwait,2\n", "utf-8")
        settings = (f"calibrate.data={data.name}", PRIORS, f"calibrate.runs={runs}", *overrides)
        return run_program("--model", f"{file.name}:queue", *settings, files=[file, data])


@dataclass(frozen=True)
class Programs:
    """Makes the cases that run whole programs."""

    scale: float = 1
    overrides: tuple[str, ...] = ()
    """Overrides for `quorumlab run`. They do not apply to references that run without quorumlab."""

    def cases(self) -> dict[str, Case]:
        """Return the cases, keyed by the names that select them on the command line."""
        cases = [
            self._everyday("mesa", "batch_run"),
            self._everyday("numpy", "pool_numpy"),
            self._start(),
            self._everyday("seconds", "batch_run_seconds"),
            self._everyday("long", "batch_run_long"),
            self._sweep("sweep_300", 300),
            self._sweep("sweep_300_alone", 300, *ALONE),
            self._sweep("sweep_10000", 10_000),
            Case("tiny", "s", self._smallest_network()),
            Case("tiny_alone", "s", self._smallest_network(*ALONE)),
            *(self._shape(f"shape_{name}", name) for name in shapes()),
            self._shape("shape_replicates_no_isolation", "replicates", NO_ISOLATION),
            self._shape("shape_points_no_isolation", "points", NO_ISOLATION),
            Case("driver_replicates", "ms/run", self._driver_replicates, None, self._tiny_shape()),
            Case("driver_network", "ms/run", self._driver_network, None, self._smallest_network()),
            self._memory(),
            self._draws("draws", "s"),
            self._draws("draws_memory", "MB"),
            *self._calibrations(),
        ]
        return {case.name: self._labelled(case) for case in cases}

    def _labelled(self, case: Case) -> Case:
        """Add scale and overrides to the names, so that only equivalent cases are compared."""
        size = [] if self.scale == 1 else [f"x{self.scale:g}"]
        name = " ".join([case.name, *size, *self.overrides])
        reference = case.reference
        if reference is not None:
            reference = replace(reference, name=" ".join([reference.name, *size]))
        return replace(case, name=name, reference=reference)

    def _smallest_network(self, *settings: str) -> Callable[[], Reading]:
        runs = scaled(2, self.scale)
        return partial(run_network, runs, *settings, *self.overrides, nodes=10, steps=10)

    def _tiny_shape(self, *settings: str) -> Callable[[], Reading]:
        return partial(run_shape, shapes()["tiny"], *settings, *self.overrides)

    def _sweep(self, name: str, runs: int, *settings: str) -> Case:
        drawing = partial(measure_here, draw_on_all_processors, scaled(runs, self.scale))
        reference = Case(f"draw_{runs}", "s", drawing, warm_up=partial(draw, 1, 50, 20, 50))
        sample = partial(run_network, scaled(runs, self.scale), *settings, *self.overrides)
        return Case(name, "s", sample, reference, self._smallest_network(*settings))

    def _everyday(self, shape: str, script: str) -> Case:
        run_script = partial(run_module, everyday.__name__, shape)
        warm_up = partial(run_module, everyday.__name__, "start", "0")  # same imports, little work
        reference = Case(script, "s", partial(run_script, str(self.scale)), warm_up=warm_up)
        return Case(f"everyday_{shape}", "s", self._sweep_of(shape), reference, self._tiny_shape())

    def _start(self) -> Case:
        run_script = partial(run_module, USUAL_STACK, str(self.scale))
        reference = Case("usual_stack", "s", run_script, warm_up=run_script)
        return Case("start", "s", self._sweep_of("start"), reference, self._tiny_shape())

    def _sweep_of(self, shape: str) -> Callable[[], Reading]:
        sweep = everyday.arguments(shape, self.scale)
        return partial(run_program, *sweep, *self.overrides, files=[everyday.MODELS])

    def _shape(self, name: str, shape: str, *settings: str) -> Case:
        script = partial(run_module, pool.__name__, shape, str(self.scale))
        warm_up = partial(run_module, pool.__name__, "tiny", "1")
        reference = Case(f"pool_{shape}", "s", script, warm_up=warm_up)
        sample = partial(run_shape, shapes(self.scale)[shape], *settings, *self.overrides)
        return Case(name, "s", sample, reference, self._tiny_shape(*settings))

    def _driver_replicates(self) -> Reading:
        few, many = (shapes(self.scale * share)["replicates"] for share in (0.25, 1.25))
        return per_further_run({s.n_runs: run_shape(s, *self.overrides) for s in (few, many)})

    def _driver_network(self) -> Reading:
        sizes = (scaled(runs, self.scale) for runs in (700, 2_700))
        return per_further_run({runs: run_network(runs, *self.overrides) for runs in sizes})

    def _draws(self, name: str, unit: str) -> Case:
        """Compare replicates that each draw a random input with replicates that have fixed inputs.

        Both experiments have two points.
        """

        def measure(*settings: str) -> Reading:
            reading = run_shape(
                shapes(self.scale)["replicates"], NO_ISOLATION, *settings, *self.overrides
            )
            return reading._replace(value=reading.peak_rss_mb) if unit == "MB" else reading

        plain = " ".join([f"plain_for_{name}", *self.overrides])
        reference = Case(plain, unit, measure, warm_up=self._tiny_shape())
        return Case(name, unit, partial(measure, DRAWN), reference, self._tiny_shape())

    def _calibrations(self) -> list[Case]:
        """Return the two cases that time a calibration.

        In the first case, the reference is an ordinary experiment with as many runs as the
        calibration. In the second case, the calibration has ten times as many runs, and the
        reference is the first calibration.
        """
        n = max(200, scaled(10_000, self.scale))
        settings = (NO_ISOLATION, *self.overrides)
        plain = partial(run_shape, Shape("queue", "speed", (1.2,), n), *settings)
        once, tenfold = (partial(run_calibration, runs, *settings) for runs in (n, 10 * n))
        references = [
            Case(" ".join([name, *self.overrides]), "s", sample, warm_up=self._tiny_shape())
            for name, sample in (("plain_for_calibration", plain), ("calibration_once", once))
        ]
        return [
            Case("calibration", "s", once, references[0], self._tiny_shape()),
            Case("calibration_tenfold", "s", tenfold, references[1], self._tiny_shape()),
        ]

    def _memory(self) -> Case:
        def peak(scale: float) -> Reading:
            reading = run_shape(shapes(scale)["series"], *self.overrides)
            return reading._replace(value=reading.peak_rss_mb)

        name = " ".join(["memory_series_once", *self.overrides])  # this reference is quorumlab too
        reference = Case(name, "MB", partial(peak, self.scale), warm_up=self._tiny_shape())
        sample = partial(peak, 10 * self.scale)
        return Case("memory_series_tenfold", "MB", sample, reference, self._tiny_shape())


def per_further_run(samples: dict[int, Reading]) -> Reading:
    """Return the driver's milliseconds per additional run, from samples keyed by number of runs.

    Raises:
        UserError: all samples have the same number of runs.

    >>> per_further_run({100: Reading(9, 300, 5.0), 1100: Reading(20, 310, 7.0)}).value
    2.0
    """
    few = min(samples)
    many = max(samples)
    if few == many:
        raise UserError("--scale is too small to measure two sizes. Raise it")
    seconds = (samples[many].driver_seconds or 0.0) - (samples[few].driver_seconds or 0.0)
    return samples[many]._replace(value=1e3 * seconds / (many - few))


def _simulation(name: str, unit: str, reference: str, *size: int) -> Case:
    drawing = Case(reference, unit, partial(measure_here, draw, *size))
    return Case(name, unit, partial(measure_here, simulate_replicates, *size), drawing)


PARTS = (
    _simulation("replicates_100", "ms/run", "draw_replicates_100", 100, 50, 20, 50),
    _simulation("step_100x100", "ms/step", "draw_100x100", 1, 100, 100, 100, 100),
    Case("insert", "ms", partial(measure_here, use_ledger, "insert")),
    Case("query", "ms", partial(measure_here, use_ledger, "query")),
)
CASES = (*PARTS, *Programs().cases().values())
SCHEDULED_NAMES = (
    "replicates_100",
    "step_100x100",
    "sweep_300",
    "sweep_300_alone",
    "insert",
    "query",
)
DEFAULT_NAMES = ("everyday_mesa", "everyday_numpy", *SCHEDULED_NAMES)
DEFAULT_CASES = tuple(case for name in DEFAULT_NAMES for case in CASES if case.name == name)
"""The cases that run by default. The other cases run only when requested by name."""


def choose_cases(
    names: Sequence[str],
    agents: int | None,
    steps: int | None,
    *,
    scale: float = 1,
    overrides: Sequence[str] = (),
) -> list[Case]:
    """Return the named cases, the default cases, or one case of the given size.

    Args:
        names: the names of the cases. If empty, the default cases are chosen.
        agents: the number of nodes in a custom case of the built-in model. If `agents` or `steps`
            is given, only the custom case is returned, and `names` is ignored.
        steps: the number of steps in the custom case.
        scale: the factor by which the size of whole-program cases is multiplied.
        overrides: KEY=VALUE overrides for whole-program cases.

    Raises:
        UserError: a case is unknown, or does not accept a scale or overrides.
    """
    programs = Programs(scale, tuple(overrides)).cases()
    known = {case.name: case for case in PARTS} | programs
    if agents or steps:
        size = (1, agents or 100, 20, steps or 50)
        name = f"{size[1]}x{size[3]}"
        names = [f"run_{name}"]
        known[names[0]] = _simulation(names[0], "ms/run", f"draw_{name}", *size)
    names = names or DEFAULT_NAMES
    expect_known("benchmark", names, list(known))
    if (scale != 1 or overrides) and (fixed := [name for name in names if name not in programs]):
        raise UserError(
            f"--scale and KEY=VALUE do not apply to {', '.join(fixed)}. "
            f"Name cases that run the whole program: {', '.join(programs)}"
        )
    return [known[name] for name in names]
