"""Run a study and draw its figures, as a user does."""

import quorumlab
from quorumlab.sim_core.figures.charts.theme import render_chart
from quorumlab.sim_core.figures.tables.captions import caption_of
from quorumlab.sim_core.settings.figures import Figure
from quorumlab.sim_core.text.math_titles import as_plain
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
        *_overrides_of(study.titles),
        model="model.py:table" if study.within else "model.py:model",
        within=list(study.within) or None,
        points=study.overrides(),
        outcomes=study.outcomes,
        after_end=study.after_end,
        steps=study.length if study.shape == "stepper" else None,
        name=NAME,
        workspace=folder / "workspace",
        quiet=True,
    )


def _overrides_of(titles):
    """Return titles in Hydra's grammar, in which only a key inside a mapping can have `=`."""
    quoted = {key: "'" + title.replace("'", r"\'") + "'" for key, title in titles.items()}
    of_values = [key.replace("=", r"\=") + f":{quoted[key]}" for key in titles if "=" in key]
    mapping = ["titles={" + ",".join(of_values) + "}"] if of_values else []
    return [*mapping, *(f"titles.{key}={quoted[key]}" for key in titles if "=" not in key)]


def draw_figure(results, description):
    """Return the Matplotlib figure, and the caption that `quorumlab plot` would print."""
    fields = description.keywords()
    figure = results.figure(**fields)
    tables = results._tables(Figure(**fields)) if fields else results._default(None, "").tables
    return figure, as_plain(caption_of(tables))


def draw_svg(results, description):
    return render_chart("figure", results.plot(**description.keywords())).svg


def write_csv(description, folder):
    """Return the figure's CSV, or None, and what the command has printed as errors."""
    file = folder / "figure.csv"
    file.unlink(missing_ok=True)
    workspace = f"--workspace={folder / 'workspace'}"
    done = call("plot", NAME, workspace, *description.options(), "-o", str(file))
    return file.read_text() if done.code == 0 else None, done.err
