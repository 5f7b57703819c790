"""Write the commands of docs/reference/commands.md from their own help.

.venv/bin/python docs/write_commands.py
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import typer.main

from quorumlab.flows.cli.application import application

PAGE = Path(__file__).resolve().parent / "reference" / "commands.md"
BEGIN = "<!-- written by docs/write_commands.py: begin -->"
END = "<!-- written by docs/write_commands.py: end -->"
EVERYWHERE = "--workspace"
"""The option that the page's introduction describes."""
GUIDES = {
    "run": "../your-study.md",
    "optimise": "../guides/analyse.md#search-for-the-best-configuration",
    "calibrate": "../guides/calibrate.md",
    "logs": "../guides/troubleshooting.md#why-did-that-run-fail",
    "init": "../tutorial/your-project.md",
    "accept": "../guides/services.md#scheduled-studies",
    "compare": "../guides/answers.md",
    "sensitivity": "../guides/analyse.md",
    "archive": "../guides/archive.md",
    "reproduce": "../guides/archive.md#repeat-the-experiments-of-an-archive",
    "publish": "../guides/mlflow.md",
    "verify": "../guides/troubleshooting.md#verify-results",
    "replay": "../guides/troubleshooting.md#verify-results",
    "plot": "../guides/figures.md#the-fields",
    "data": "../built-in/traffic.md",
    "up": "../guides/services.md",
    "ray": "../guides/cluster.md#start-ray",
    "benchmark": "../guides/speed.md#compare-two-versions",
    "profile": "../guides/speed.md#find-the-slow-lines",
}
"""The page that shows how to use a command."""
ONLY_NAMED = ("plot", "up")
"""Commands whose options the page lists without their help, since their guides explain them."""


def generated() -> str:
    """Return the generated part of the page."""
    root: Any = typer.main.get_command(application())
    commands = {name: command for name, command in root.commands.items() if not command.hidden}
    seen = set[tuple[str, str]]()
    parts = []
    for name, command in commands.items():
        parts += [f"## quorumlab {name}", *described(name, command, seen)]
    return "\n\n".join(parts)


def described(name: str, command: Any, seen: set[tuple[str, str]]) -> Iterator[str]:
    """Yield the paragraphs about a command. An option that has been `seen` is only named."""
    below = getattr(command, "commands", {})
    arguments = [usage_of(p) for p in command.params if p.param_type_name == "argument"]
    if command.context_settings.get("allow_extra_args") and name != "ray":
        arguments.append("[KEY=VALUE]...")
    usage = f"`{' '.join([name, *arguments])}`: " if arguments or " " in name else ""
    guide = f" See [the guide]({GUIDES[name]})." if name in GUIDES else ""
    summary = plain(command.help.partition("\n\n")[0])
    explained = []
    named = []
    for option in command.params:
        if option.param_type_name != "option" or option.hidden or EVERYWHERE in option.opts:
            continue
        flags = ", ".join(f"`{flag}`" for flag in (*option.opts, *option.secondary_opts))
        if name in ONLY_NAMED or (flags, option.help) in seen:
            named.append(flags)
        else:
            value = f" `{option.metavar}`" if option.metavar else ""
            explained.append(f"- {flags}{value}: {plain(option.help)}")
            seen.add((flags, option.help))
    takes = f" It takes {', '.join(named)}{', and:' if explained else '.'}" if named else ""
    yield usage + summary + guide + takes
    if explained:
        yield "\n".join(explained)
    for word, subcommand in below.items():
        yield from described(f"{name} {word}", subcommand, seen)


def usage_of(argument: Any) -> str:
    """Return an argument as a line of usage shows it."""
    word = str(argument.metavar or argument.name.upper())
    return word if argument.required or word.startswith("[") else f"[{word}]"


def plain(text: str) -> str:
    """Return help as one line of Markdown.

    >>> plain("Sweep with [bold]KEY=A,B[/].")
    'Sweep with `KEY=A,B`.'
    """
    return re.sub(r"\[bold\](.+?)\[/\]", r"`\1`", " ".join(text.split()))


def page_with(commands: str, page: str) -> str:
    """Return the page with everything between the markers replaced."""
    before, rest = page.split(BEGIN)
    _, after = rest.split(END)
    return f"{before}{BEGIN}\n\n{commands}\n\n{END}{after}"


if __name__ == "__main__":
    PAGE.write_text(page_with(generated(), PAGE.read_text("utf-8")), "utf-8")
