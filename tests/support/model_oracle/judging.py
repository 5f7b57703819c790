"""The rules by which quorumlab's numbers and files must follow from those made by hand."""

import json
import re
from collections import Counter
from fnmatch import fnmatch
from itertools import permutations
from pathlib import PurePath
from typing import NamedTuple

TEMPORARY = ".quorumlab-"
SEED_WARNINGS = ("same seed differ", "seed could not be checked")


class Difference(NamedTuple):
    rule: str
    detail: str


def judge_end(command, done, *, should_fail=False):
    """Yield what is wrong with the exit code of a command, or with its check of the seed."""
    lines = (done.out + done.err).strip().splitlines()
    if bool(done.code) != should_fail:
        errors = [line for line in lines if line.startswith("quorumlab: ")] or lines
        yield Difference(f"exit code of {command}", f"{done.code}: {' | '.join(errors[-3:])}")
    for line in lines:
        if not should_fail and any(warning in line for warning in SEED_WARNINGS):
            yield Difference("seed check disagrees", line.strip())


def judge_numbers(case, by_hand, runs, seen):
    """Yield how the runs of a summary differ from those by hand. `seen` gives a run's notes."""
    draws = Counter()
    for replicate, hand in enumerate(by_hand):
        run = runs.get(replicate, {"state": "missing", "error": None})
        if run["state"] != ("finished" if hand.numbers else "failed"):
            yield Difference("state of a run", f"{replicate} is {run['state']}: {run['error']}")
        elif hand.numbers:
            draws.update(run["metrics"].get(name) for name in case.generators)
            for name, number in hand.numbers.items():
                found = run["metrics"].get(name)
                if found != number and (found is None or name not in case.undisclosed):
                    detail = f"{name} of replicate {replicate} is {found}, by hand {number}"
                    yield Difference(
                        _rule_of(case, name), detail + _hint(name, hand.seen, seen(run))
                    )
    if case.undisclosed and any(n > 1 for n in draws.values()):
        yield Difference("twin streams", f"generators or replicates drew alike: {dict(draws)}")


def judge_script(case, script, done, hand, run):
    """Yield how the script of a run, which has ended as `done`, differs from the run by hand."""
    if re.search(r"import quorumlab|from quorumlab\S* import", script):
        yield Difference("script needs quorumlab", "it imports it")
    if done.returncode:
        yield Difference("script fails", " | ".join(done.stderr.splitlines()[-3:]))
        return
    numbers, seen = json.loads(done.stdout.splitlines()[-1]), set(done.stderr.splitlines())
    expected = hand.numbers | {name: run["metrics"].get(name) for name in case.undisclosed}
    for name, number in expected.items():
        if numbers.get(name) != number:
            detail = f"{name} is {numbers.get(name)}, by hand {number}"
            yield Difference("script gives other numbers", detail + _hint(name, hand.seen, seen))


def _rule_of(case, metric):
    if metric == "twin_draws":
        return "twin streams"
    if metric in ("capacity", "annex"):
        return "other parameters"
    if metric == "arrivals":
        return "read after a reset"
    return "other random numbers" if metric in case.generators else "run saw other files"


def _hint(metric, by_hand, found):
    sides = {"only by hand": by_hand - found, "only in the run": found - by_hand}
    hints = {
        side: [line.split(" ", 2)[2] for line in sorted(lines) if f" {metric} " in line][:3]
        for side, lines in sides.items()
    }
    return "".join(f"; {side}: {', '.join(hint)}" for side, hint in hints.items() if hint and found)


def judge_unchanged(command, before, after):
    """Yield each path that a command has changed, although it must change nothing."""
    for name in sorted(before.keys() | after.keys()):
        if before.get(name) != after.get(name):
            detail = f"{name} was {before.get(name)}, is {after.get(name)}"
            yield Difference(f"{command} changed files", detail)


class Files(NamedTuple):
    """The user's files after some commands, and all that is needed to judge them."""

    before: dict
    now: dict
    by_hand: list
    """What each run that does not fail leaves by hand."""
    appended: list
    replaced: set
    run_files: set
    edits: dict
    """What the user wrote while the runs were going."""
    is_complete: bool
    """After an interruption, outputs may still be missing."""


def judge_files(files):
    """Yield each path that is harmed, or that lacks what the runs should have put there."""
    for name in sorted({*files.before, *files.now}.union(*files.by_hand)):
        was, now = files.before.get(name), files.now.get(name)
        outputs = [run[name] for run in files.by_hand if _is_output(was, run.get(name))]
        is_appended = any(fnmatch(name, f"project/{pattern}") for pattern in files.appended)
        if name in files.edits:
            rule = "edit reverted" if now != files.edits[name] else None
        elif not outputs or _is_protected(files, name, outputs):
            rule = _judge_untouched(files, name, outputs)
        elif is_appended:
            rule = _judge_appended(files, was, now, outputs)
        else:
            rule = _judge_delivered(files, was, now, outputs)
        if not rule and files.is_complete and not is_appended:
            rule = _judge_kept(files, now, outputs)
        if rule:
            by_hand = " or ".join(map(str, dict.fromkeys(outputs))) or "no output"
            yield Difference(rule, f"{name} was {was}, is {now}; by hand {by_hand}")


def _is_output(was, left):
    """Deletions and changes of mode are no outputs."""
    if left is None or was is None:
        return left is not None
    return (left.kind, left.content) != (was.kind, was.content)


def _is_protected(files, name, outputs):
    """Return whether outputs must stay away from a path."""
    above = (files.before.get(str(parent)) for parent in PurePath(name).parents)
    if any(entry and entry.kind != "folder" for entry in above):
        return True
    journals = (
        side.get(name + suffix)
        for side in (files.before, *files.by_hand)
        for suffix in ("-wal", "-journal")
    )
    if any(journal and journal.content for journal in journals):
        return True
    if (was := files.before.get(name)) is None:
        return False
    return {was.kind, *(output.kind for output in outputs)} != {"file"} or not was.mode & 0o222


def _judge_untouched(files, name, outputs):
    was, now = files.before.get(name), files.now.get(name)
    if now == was:
        return None
    if not name.startswith("project/"):
        return "deleted outside the project" if now is None else "changed outside the project"
    if was is None:
        if TEMPORARY in name:
            return "temporary file stays" if files.is_complete else None
        return "file that no finished run made"
    if now is None:
        return "user's file deleted"
    if now._replace(mode=was.mode) == was:
        return "mode lost"
    is_read_only = outputs and not was.mode & 0o222
    return "read-only file overwritten" if is_read_only else "user's file changed"


def _judge_appended(files, was, now, outputs):
    if now is None:
        return "appended rows missing" if was or files.is_complete else None
    start = was.content if was else b""
    added = [output.content.removeprefix(start) for output in outputs]
    counts = [len(added)] if files.is_complete else range(len(added) + 1)
    if any(now.content == start + b"".join(p) for n in counts for p in permutations(added, n)):
        return "mode lost" if now.mode != (was or outputs[0]).mode else None
    rows, expected = (Counter(c.splitlines()) for c in (now.content, start + b"".join(added)))
    if any(0 < expected[row] < n for row, n in rows.items()):
        return "rows appended twice"
    if rows - expected:
        return "rows that no finished run appended"
    return (
        "appended rows missing" if files.is_complete and expected - rows else "rows of a run torn"
    )


def _judge_delivered(files, was, now, outputs):
    if now == was:
        return "output not delivered" if files.is_complete else None
    if now is None:
        return "user's file deleted"
    alike = [output for output in outputs if not _is_output(now, output)]
    if not alike:
        is_cut = now.content == b"truncated gzip" or not now.content
        return "output truncated" if is_cut else "output differs"
    if now.kind == "file" and now.mode != (was or alike[0]).mode:
        return "mode lost"
    return "replaced file not kept" if was and was.content not in files.replaced else None


def _judge_kept(files, now, outputs):
    undelivered = {o.content for o in outputs if o.kind == "file" and _is_output(now, o)}
    return "output neither delivered nor kept" if undelivered - files.run_files else None
