"""The command line: it turns arguments into calls, and errors into a message and an exit code.

A command has two halves. The *declaration* is a Typer function with the options and the `--help`
text. The *implementation* is a module in `commands/`, which the declaration imports only when the
command runs. `--help` and tab completion therefore do not wait for Prefect, MLflow or Ray to be
imported.

1. `main.py` installs the signal handlers.
2. Typer (`application.py`) calls a declaration in `experiments.py` (such as `run` and `status`),
   `results.py` (`compare`, `archive`, `replay`), `plot.py`, `project.py` (`init`), `speed.py`
   (`profile`, `benchmark`), `services.py` (`up`, `clean`, `doctor`), `data.py` or `job.py`.
3. The implementation does the work, and prints through `flows/terminal`.
4. `main.py` ends the process. A `QuorumlabError` carries its message and exit code, and
   `library_errors.py` builds the message for any other exception.

For example, `quorumlab replay 5a4d` goes from `main.main` to `results.replay`, and from there to
`commands/replay.py`. `watch/` contains the loop of `run --watch`.
"""
