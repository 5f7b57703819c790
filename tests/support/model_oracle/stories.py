"""What a user does with a model, and what is judged after each command."""

import os
import shlex
import shutil
import tempfile
import time
import traceback
from pathlib import Path
from typing import NamedTuple

from tests.support.commands.inline import own_environment
from tests.support.model_oracle import (
    compiled,
    fixed_seeds,
    guarded,
    interventions,
    judging,
    leftovers,
    nested_seeds,
    returned_arrays,
    trees,
    variables,
    views,
)
from tests.support.model_oracle.by_hand import run_by_hand, run_script
from tests.support.model_oracle.cases import compose
from tests.support.model_oracle.collecting import ONE_IN, collecting_differences
from tests.support.model_oracle.judging import Difference, judge_end, judge_unchanged
from tests.support.model_oracle.parts import EDITED
from tests.support.model_oracle.projects import build
from tests.support.model_oracle.sources import sources
from tests.support.model_oracle.through_quorumlab import Commands

PARTS = (
    "stories",
    "interventions",
    "seeds",
    "fixed",
    "views",
    "leftovers",
    "variables",
    "scripts",
    "arrays",
)
"""Without the stories, the others are drawn for every seed."""
ON_REQUEST = ("compiled",)
"""Parts that take too long to be among the usual ones."""
MAX_SHOWN = 2
"""Differences that are shown for each rule."""


class Verdict(NamedTuple):
    seed: int
    differences: list
    reached: str | None
    """The fault point at which a command was interrupted."""
    wall_seconds: float

    def __str__(self):
        lines = [f"seed {self.seed}: {compose(self.seed)}"]
        for rule in dict.fromkeys(difference.rule for difference in self.differences):
            details = [text for broken, text in dict.fromkeys(self.differences) if broken == rule]
            lines += [f"  {rule.upper()}: {detail}" for detail in details[:MAX_SHOWN]]
        return "\n".join(lines)


def try_model(seed, parent, *, keep=False, parts=PARTS):
    """Return the verdict on a seed's case. With `keep`, a failing one stays in `parent`."""
    began = time.monotonic()
    folder = Path(tempfile.mkdtemp(prefix=f"{seed}-", dir=parent)).resolve()
    story = Story(compose(seed), folder)
    with own_environment():
        try:
            differences = list(story.tell()) if "stories" in parts else []
            is_drawn = seed % interventions.ONE_IN == 2 or "stories" not in parts
            if "interventions" in parts and is_drawn:
                project = folder / "interventions" / "project"
                differences += interventions.intervention_differences(seed, project)
            if "stories" in parts and seed % ONE_IN == 0:
                differences += collecting_differences(seed, folder / "collecting" / "project")
            others = ("seeds", nested_seeds, 3), ("views", views, 4), ("leftovers", leftovers, 0)
            for part, drawn, remainder in (
                *others,
                ("variables", variables, 1),
                ("fixed", fixed_seeds, 2),
                ("scripts", guarded, 1),
                ("arrays", returned_arrays, 9),
            ):
                if part in parts and (seed % drawn.ONE_IN == remainder or "stories" not in parts):
                    differences += drawn.differences(seed, folder / part / "project")
            if "compiled" in parts:
                differences += compiled.differences(seed, folder / "compiled" / "project")
        except Exception:  # noqa: BLE001 - the other seeds are still to be tried
            differences = [Difference("exception", traceback.format_exc())]
    if not (keep and differences):
        shutil.rmtree(folder)
    return Verdict(seed, differences, story.reached, time.monotonic() - began)


class Story:
    """One case in a folder of its own: `tree` has the user's files, and `by-hand` their copies."""

    def __init__(self, case, folder):
        self.case, self.folder, self.tree = case, folder, folder / "tree"
        self.commands = Commands(case, folder)
        self.before, self.by_hand, self.reached = {}, [], None
        self.holder_times = {}

    def tell(self):
        """Yield all differences."""
        case = self.case
        build(self.tree, case.contents, sources(case))
        if case.holder and case.holder.is_read_only:
            (self.commands.project / case.holder.path).chmod(0o444)
        self.before = trees.snapshot(self.tree)
        self.holder_times = trees.times(self.tree, self._holder_in(self.before))
        self.by_hand = [
            run_by_hand(case, replicate, self.tree, self.folder / "by-hand" / str(replicate))
            for replicate in range(case.replicates)
        ]
        if case.length == "asked for":
            yield from self._ask_for_steps()
        stories = {
            "run": self.run,
            "failure": self.run,
            "dry run": self.dry_run,
            "replay": self.replay,
            "script": self.script,
            "again": self.again,
            "more replicates": self.more_replicates,
            "edit": self.edit,
        }
        yield from (self.interrupted if case.interruption else stories[case.story])()

    def _ask_for_steps(self):
        done = self.commands.call([w for w in self.commands.run() if "simulation.steps" not in w])
        if done.code != 2 or "simulation.steps=N" not in done.err:
            yield Difference("steps are not asked for", f"exit code {done.code}: {done.err}")

    def run(self):
        yield from self._finish("run", self.commands.run())

    def dry_run(self):
        yield from self._change_nothing("dry run", [*self.commands.run(), "--dry-run"])
        yield from self.run()

    def again(self):
        yield from self.run()
        first = self._draws()
        yield from self._change_nothing("second run", self.commands.run())
        yield from self._judge_numbers(self.by_hand)
        yield from self._judge_draws(first)

    def more_replicates(self):
        yield from self._finish("run", self.commands.run(replicates=1), self.by_hand[:1])
        first = self._draws()
        yield from self._finish("second run", self.commands.run())
        yield from self._judge_draws(first)

    def edit(self):
        """During each run, the user adds a line to a file, and to a twin that shows the right end."""
        twin, edited = self.folder / "edits" / "project" / EDITED, self.commands.project / EDITED
        twin.parent.mkdir(parents=True)
        if edited.exists():
            shutil.copy(edited, twin)
        paths = shlex.join([str(edited), str(twin)])
        os.environ["MEANWHILE"] = f"echo an hour of work | tee -a {paths} > /dev/null"
        yield from self.run()

    def replay(self):
        yield from self.run()
        if run := self.commands.runs().get(self.case.seed % self.case.replicates):
            yield from self._change_nothing("replay", self.commands.replay(run["run_id"]))

    def script(self):
        """Someone who has only the user's original files runs the script of a run."""
        copy = shutil.copytree(self.tree, self.folder / "by-script", symlinks=True)
        yield from self.run()
        replicate = self.case.seed % self.case.replicates
        run = self.commands.runs().get(replicate)
        if run is None or run["state"] != "finished":
            return
        before = trees.snapshot(self.tree)
        printed = self.commands.call([*self.commands.replay(run["run_id"]), "--script"])
        yield from judge_end("replay --script", printed)
        yield from judge_unchanged("replay --script", before, trees.snapshot(self.tree))
        if printed.code:
            return
        done = run_script(printed.out, copy)
        yield from judging.judge_script(self.case, printed.out, done, self.by_hand[replicate], run)
        after = trees.snapshot(copy)
        yield from judge_unchanged("script", self._holder_in(self.before), self._holder_in(after))
        yield from judge_unchanged("script", before, trees.snapshot(self.tree))

    def interrupted(self):
        commands, (point, _, then) = self.commands, self.case.interruption
        done, is_reached = commands.interrupt(commands.run())
        if is_reached:
            self.reached = point
        else:
            yield from judge_end("run", done)
        yield from self._judge_files(self.by_hand, is_complete=not is_reached)
        arguments = commands.run() if then == "run" else commands.resume()
        yield from self._finish("second run" if then == "run" else then, arguments)
        if self.case.undisclosed and (run := commands.runs().get(0)):
            # Nothing by hand shows whether these generators went on where they had stopped.
            yield from self._change_nothing("replay", commands.replay(run["run_id"]))

    def _finish(self, command, arguments, by_hand=None):
        by_hand = by_hand or self.by_hand
        done = self.commands.call(arguments)
        should_fail = self.case.story == "failure"
        yield from judge_end(command, done, should_fail=should_fail)
        is_complete = should_fail or not done.code
        if is_complete:
            yield from self._judge_numbers(by_hand)
        yield from self._judge_files(by_hand, is_complete=is_complete)

    def _change_nothing(self, command, arguments):
        before = trees.snapshot(self.tree)
        times = trees.times(self.tree, before)
        yield from judge_end(command, self.commands.call(arguments))
        after = trees.snapshot(self.tree)
        yield from judge_unchanged(command, before, after)
        if before == after:
            for name, _ in sorted(trees.times(self.tree, before).items() - times.items()):
                yield Difference(f"{command} rewrote files", f"{name}, with the same content")

    def _holder_in(self, entries):
        name = self.case.holder and f"project/{self.case.holder.path}"
        return {name: entries[name]} if name in entries else {}

    def _judge_holder(self, now):
        """Yield what shows that the file with the parameters was taken for an output."""
        if self.case.holder is None:
            return
        if trees.times(self.tree, self._holder_in(now)) != self.holder_times:
            yield Difference("parameters written to the user's file", self.case.holder.path)
        for path in (self.commands.workspace / "run_files").rglob(Path(self.case.holder.path).name):
            yield Difference("edited copy is an output", str(path.relative_to(self.folder)))

    def _draws(self):
        return {
            (replicate, name): run["metrics"].get(name)
            for replicate, run in self.commands.runs().items()
            for name in self.case.undisclosed
        }

    def _judge_draws(self, first):
        if not first.items() <= self._draws().items():
            yield Difference("other random numbers", f"first {first}, then {self._draws()}")

    def _judge_numbers(self, by_hand):
        return judging.judge_numbers(self.case, by_hand, self.commands.runs(), self.commands.seen)

    def _judge_files(self, by_hand, *, is_complete):
        """The user's files have only the user's edits, and each finished run has its outputs."""
        twins = trees.snapshot(self.folder / "edits") if self.case.story == "edit" else {}
        edits = {name: entry for name, entry in twins.items() if entry.kind == "file"}
        now = trees.snapshot(self.tree)
        yield from judge_unchanged("run", self.before | edits, now)
        yield from self._judge_holder(now)
        for replicate, run in enumerate(by_hand if is_complete else ()):
            folder = self.commands.outputs(replicate)
            own = trees.snapshot(folder) if folder.exists() else {}
            found = {f"project/{name}": entry for name, entry in own.items()}
            files = run.files if run.numbers else {}
            yield from judging.judge_outputs(self.before, files, found, self.case.appended)
