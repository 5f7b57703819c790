"""A figure is drawn no more often than its files need, and plain numbers are no formulas."""

import io

import matplotlib as mpl
import pytest
from matplotlib.figure import Figure

from quorumlab.sim_core.figures.plotting.files import contents_of
from quorumlab.sim_core.figures.plotting.style import paper_style
from quorumlab.sim_core.figures.plotting.tick_numbers import use_plain_digits


def small_figure():
    figure = Figure(layout="constrained", dpi=100)
    axes = figure.subplots()
    axes.plot([0, 1], [2, 3], label="wait")
    axes.set(title="Queue", xlabel="rate", ylabel="minutes")
    axes.legend(loc="upper left", bbox_to_anchor=(1, 1))
    return figure


@pytest.mark.parametrize("setting", ["figure.autolayout", "figure.constrained_layout.use"])
def test_each_format_is_drawn_once(tmp_path, setting):
    draws = []
    with paper_style(tmp_path), mpl.rc_context({setting: True}):
        figure = small_figure()
        figure.canvas.mpl_connect("draw_event", draws.append)
        contents = contents_of(figure, "queue")
    assert len(draws) == len(contents) == 3


def test_the_picture_is_the_one_that_matplotlib_saves():
    expected = io.BytesIO()
    small_figure().savefig(expected, format="png", metadata={"Title": "queue"})
    assert contents_of(small_figure(), "queue", [".png"]) == {".png": expected.getvalue()}


def test_only_a_minus_sign_and_a_power_of_ten_stay_formulas(tmp_path):
    with paper_style(tmp_path):
        axes = Figure().subplots()
        use_plain_digits(axes.yaxis)
        axes.set_yticks([-1e7, 0, 1.5e7])
        labels = [label.get_text() for label in axes.get_yticklabels()]
    assert labels == ["$\\mathdefault{\N{MINUS SIGN}1.0}$", "0.0", "1.5"]
    assert "10^{7}" in axes.yaxis.get_major_formatter().get_offset()
