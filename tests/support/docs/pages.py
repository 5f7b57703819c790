"""Pages of the documentation: their code blocks, commands, links and headings."""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.support.commands.program import COMMAND, Program
from tests.support.commands.warm import run_process

ROOT = Path(__file__).resolve().parents[3]
README = ROOT / "README.md"
DEPLOYMENT = ROOT / "deployments" / "README.md"
PAGES = [
    *(ROOT / name for name in ("README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md")),
    DEPLOYMENT,
    *sorted((ROOT / "docs").rglob("*.md")),
]
WITH_PLUGINS = ("plugins.md",)
"""Pages whose commands need the example plug-in package."""
BLOCK = re.compile(r'^```(\w*)(?: title="(.+?)")?\n(.*?)^```$', re.DOTALL | re.MULTILINE)
MARK = re.compile(r"<!-- tested by: (.+) -->\n+\Z")
SETUP = ("make", "source")
"""Commands that need a checkout. tests/nightly/docs/test_checkout.py runs them."""


@dataclass(frozen=True)
class Block:
    """A fenced block of a page."""

    language: str
    text: str
    mark: str | None
    """The test named in a `tested by` comment. `follow_page` skips blocks with a mark."""
    file: str | None = None
    """Name of the file that a reader saves it in."""

    @property
    def lines(self) -> list[str]:
        """Command lines of a shell block."""
        return self.text.replace("\\\n", " ").splitlines() if self.language == "bash" else []


def name_of(page: Path) -> str:
    """Return a page's path in the checkout."""
    return page.relative_to(ROOT).as_posix()


def blocks_of(page: Path) -> Iterator[Block]:
    """Yield the fenced blocks of a page."""
    text = page.read_text("utf-8")
    for match in BLOCK.finditer(text):
        mark = MARK.search(text, 0, match.start())
        yield Block(match[1], match[3].rstrip("\n"), mark[1] if mark else None, match[2])


def commands_of(page: Path, program: str = "quorumlab") -> list[list[str]]:
    """Return the arguments of each call of a program on a page."""
    calls = [shlex.split(line, comments=True) for block in blocks_of(page) for line in block.lines]
    return [argv[1:] for argv in calls if argv[:1] == [program]]


def execute(program: Program, *argv: str) -> str:
    """Run another program in the reader's folder and environment; return its output."""
    environment = {
        **{k: v for k, v in os.environ.items() if not k.startswith(("QUORUMLAB_", "PREFECT_"))},
        "PATH": f"{COMMAND.parent}{os.pathsep}{os.environ['PATH']}",
        "PREFECT_HOME": str(program.folder / "prefect_home"),
        **program.environment,
    }
    done = run_process(argv, cwd=program.folder, env=environment, is_cold=program.is_cold)
    assert done.returncode == 0, f"{argv}:\n{done.stdout}\n{done.stderr}"
    return done.stdout


def follow_line(program: Program, line: str) -> str:
    """Run a command line and return its output. `RUN` stands for the key of a run."""
    name, *argv = shlex.split(line, comments=True)
    if name in SETUP:
        return ""
    if name != "quorumlab":
        return execute(program, "bash", "-ec", line)
    if "RUN" in argv:
        ((key,), *_) = program.query("SELECT run_key FROM run ORDER BY id")
        argv[argv.index("RUN")] = key[:12]
    done = program.run(*argv)
    assert done.returncode == 0, f"{argv}:\n{done.stdout}\n{done.stderr}"
    return done.stdout


def follow_page(program: Program, page: Path) -> str:
    """Save the files of a page and run its code and commands in order; return their output."""
    outputs = []
    for block in blocks_of(page):
        if block.file is not None:
            (program.folder / block.file).parent.mkdir(parents=True, exist_ok=True)
            (program.folder / block.file).write_text(block.text)
        elif block.mark is None and block.language == "python":
            outputs.append(execute(program, sys.executable, "-c", block.text))
        elif block.mark is None:
            outputs += [follow_line(program, line) for line in block.lines]
    return "\n".join(outputs)


def assert_output_is_shown(page: Path, output: str) -> None:
    """Check that each line of a page's `text` blocks is in the output, ignoring white space.

    A line of three dots stands for output that the page leaves out.
    """
    printed = " ".join(output.split())
    shown = "\n".join(block.text for block in blocks_of(page) if block.language == "text")
    lines = [" ".join(line.split()) for line in shown.splitlines() if line != "..."]
    missing = [line for line in lines if line not in printed]
    assert not missing, f"{name_of(page)} shows {missing}, but the output is:\n{output}"


def text_of(page: Path) -> str:
    """Return a page without its fenced blocks."""
    return BLOCK.sub("", page.read_text("utf-8"))


def links_of(page: Path) -> list[str]:
    """Return the targets of all links and images."""
    return re.findall(r"!?\[[^\]]*\]\(([^)\s]+)\)", text_of(page))


def anchors_of(page: Path) -> set[str]:
    """Return the anchors of a page's headings, as GitHub makes them."""
    headings = re.findall(r"^#+ (.+)$", text_of(page), flags=re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", h.lower()).strip().replace(" ", "-") for h in headings}
