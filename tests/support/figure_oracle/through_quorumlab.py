"""Run a study and draw its figures, as a user does."""

import quorumlab
from quorumlab.sim_core.findings.charts.theme import render_chart
from tests.support.commands.inline import call
from tests.support.figure_oracle.models import source_of

QUICK = (
    "tracking=off",
    "validation=off",
    "output.plots=false",
    "output.tables=false",
    "executor=inline",
)
NAME = "study"


def run_study(study, folder):
    """Return the results. `folder` must be the current directory."""
    (folder / "model.py").write_text(source_of(study))
    return quorumlab.run(
        *QUICK,
        f"experiment.seeds={list(study.seeds)}",
        *(["output.bands=true"] if study.has_bands else []),
        model="model.py:model",
        points=study.overrides(),
        outcomes=study.outcomes,
        steps=study.length if study.shape == "stepper" else None,
        name=NAME,
        workspace=folder / "workspace",
        quiet=True,
    )


def draw_svg(results, description):
    return render_chart("figure", results.plot(**description.keywords())).svg


def write_csv(description, folder):
    """Return the figure's CSV, or None, and what the command has printed as errors."""
    file = folder / "figure.csv"
    file.unlink(missing_ok=True)
    workspace = f"--workspace={folder / 'workspace'}"
    done = call("plot", NAME, workspace, *description.options(), "-o", str(file))
    return file.read_text() if done.code == 0 else None, done.err
