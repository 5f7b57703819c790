"""A title is a string: whatever it holds, it is drawn, and only real formulas are typeset."""

import io
from xml.etree import ElementTree

import matplotlib as mpl
import pytest
from matplotlib.figure import Figure

from quorumlab.sim_core.text.math_titles import as_plain, for_matplotlib

LITERAL = [
    "Cost ($)",
    "Cost ($) and price ($)",
    "from $5 to $10",
    "$/kg and $/h",
    "$$",
    "ends with a backslash\\",
    r"C:\new\table",
    r"$\input{secret}$",
    r"$\frac{1}$",
    "$a_b_c$",
    "<b>bold</b> & [red]x[/red] {{ 7 * 7 }} 50 % #1",
    "${oc.env:HOME}",
]


@pytest.mark.parametrize("title", LITERAL)
def test_title_without_a_formula_is_shown_as_it_is(title):
    figure = Figure()
    figure.text(0, 0, for_matplotlib(title))
    file = io.StringIO()
    with mpl.rc_context({"svg.fonttype": "none"}):
        figure.savefig(file, format="svg")
    texts = ElementTree.fromstring(file.getvalue()).iter("{http://www.w3.org/2000/svg}text")
    assert [text.text for text in texts] == [title]
    assert as_plain(title) == title


@pytest.mark.parametrize(
    ("title", "plain"),
    [
        (r"Rate $\lambda$ (h$^{-1}$)", "Rate λ (h⁻¹)"),
        ("Rate $\beta$ and $\tau$ in double quotes", "Rate β and τ in double quotes"),
        (r"$\hat{p}$ at $N_1 = 5$ for $3", "p\u0302 at N₁ = 5 for $3"),
        (r"$\sqrt{n}$ and $\log n$", "√n and log n"),
        (r"$\hat\beta \le \tfrac{1}{2}$", "β\u0302 ≤ 1/2"),
        (r"$\lvert\boldsymbol{\mu}\rvert \ge \bm{x}$", "|μ| ≥ x"),
        (r"${}^{14}$C in \$", "¹⁴C in $"),
    ],
)
def test_formula_is_typeset_or_put_into_unicode(title, plain):
    assert as_plain(title) == plain
    figure = Figure()
    text = figure.text(0, 0, for_matplotlib(title))
    literal = figure.text(0, 0, title.replace("$", r"\$").encode("unicode_escape").decode())
    figure.draw_without_rendering()
    assert text.get_window_extent().width < literal.get_window_extent().width
