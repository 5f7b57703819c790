"""The child processes of a command, which are forks or interpreters."""

import sys


def is_child(process, module):
    """Return whether a process runs one of our modules. A fork has only the start of its last name."""
    return module in process.cmdline() or process.name() == module.rpartition(".")[2][:15]


def command_after(folder, code):
    """Return a command `quorumlab` that first executes some code."""
    folder.mkdir(parents=True, exist_ok=True)
    command = folder / "quorumlab"
    command.write_text(
        f"#!{sys.executable}\n{code}\nfrom quorumlab.flows.cli.main import main\nmain()\n"
    )
    command.chmod(0o700)
    return command
