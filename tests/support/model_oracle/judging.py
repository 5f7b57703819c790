"""The rules by which quorumlab's numbers and files must follow from those made by hand."""

import json
import re
from collections import Counter
from fnmatch import fnmatch
from typing import NamedTuple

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


def judge_outputs(before, by_hand, found, appended):
    """Yield how the files of one run differ from those that it leaves by hand.

    All three are entries by their paths, the last as if the run's folder were the project.
    """
    expected = {}
    for name, entry in by_hand.items():
        was = before.get(name)
        is_file = entry.kind == "file" and name.startswith("project/")
        if is_file and not (was and (was.kind, was.content) == ("file", entry.content)):
            is_appended = was and any(fnmatch(name, f"project/{each}") for each in appended)
            expected[name] = entry.content.removeprefix(was.content if is_appended else b"")
    for name, content in expected.items():
        if name not in found:
            yield Difference("output not kept", name)
        elif found[name].content != content:
            is_cut = found[name].content in (b"truncated gzip", b"")
            rule = "output truncated" if is_cut else "output differs"
            yield Difference(rule, f"{name} is {found[name]}, by hand {by_hand[name]}")
    for name in found.keys() - expected.keys():
        is_rewritten = name in by_hand and by_hand[name].content == found[name].content
        if found[name].kind == "file" and not is_rewritten:
            yield Difference("file that the run has not made", f"{name} is {found[name]}")
