"""A figure's SVG and PDF show its letters on any computer, and trouble with fonts takes one line."""

import io

import matplotlib as mpl
import numpy as np
import pytest
from fontTools.fontBuilder import FontBuilder
from fontTools.pens.t2CharStringPen import T2CharStringPen
from matplotlib import font_manager
from matplotlib.figure import Figure
from pypdf import PdfReader

from quorumlab.sim_core.errors import UserError
from quorumlab.sim_core.figures.plotting.files import contents_of, embed_fonts, noting_warnings
from quorumlab.sim_core.figures.plotting.style import paper_style


def drawn(project, settings, title, suffix):
    (project / "matplotlibrc").write_text(settings)
    notes = []
    with noting_warnings(notes), paper_style(project):
        figure = Figure(layout="constrained")
        figure.add_subplot(ylabel=title, yscale="log")
        return contents_of(figure, "", [suffix])[suffix], notes


def kinds_of_fonts(pdf):
    (page,) = PdfReader(io.BytesIO(pdf)).pages
    return {font["/Subtype"] for font in page["/Resources"]["/Font"].values()}


@pytest.mark.parametrize(
    ("settings", "title", "has_text"),
    [
        ("", r"Cost from \$5 to \$9", True),
        ("", r"$\mathcal{R}_0$", False),
        ("", r"$\sqrt{N}$", False),
        ("mathtext.fontset: cm", "Cost", False),
    ],
)
def test_svg_has_formulas_as_outlines(tmp_path, settings, title, has_text):
    svg, notes = drawn(tmp_path, settings, title, ".svg")
    assert (b"<text" in svg, notes) == (has_text, [])


def test_missing_font_gives_one_note_and_no_log(tmp_path, caplog):
    _, (note,) = drawn(tmp_path, "font.family: No Such Font", "Cost", ".pdf")
    assert "no font No Such Font" in note
    assert not [record for record in caplog.records if record.levelname == "WARNING"]


def write_cff_font(path):
    pen = T2CharStringPen(500, None)
    pen.moveTo((0, 0))
    pen.lineTo((400, 700))
    pen.lineTo((400, 0))
    pen.closePath()
    names = [".notdef", "wedge"]
    font = FontBuilder(1000, isTTF=False)
    font.setupGlyphOrder(names)
    font.setupCharacterMap(dict.fromkeys([*range(32, 127), 0x2212], "wedge"))
    font.setupCFF("Wedges", {}, dict.fromkeys(names, pen.getCharString()), {})
    font.setupHorizontalMetrics(dict.fromkeys(names, (500, 0)))
    font.setupHorizontalHeader(ascent=800, descent=-200)
    font.setupNameTable({"familyName": "Wedges", "styleName": "Regular", "psName": "Wedges"})
    font.setupOS2(usWeightClass=400)
    font.setupPost()
    font.save(path)


def test_font_with_cff_outlines_is_not_declared_as_truetype(tmp_path, monkeypatch):
    manager = font_manager.fontManager
    monkeypatch.setattr(manager, "ttflist", list(manager.ttflist))
    write_cff_font(tmp_path / "wedges.otf")
    manager.addfont(tmp_path / "wedges.otf")
    pdf, (note,) = drawn(tmp_path, "font.family: Wedges", "Cost", ".pdf")
    assert (kinds_of_fonts(pdf), "Wedges is no TrueType" in note) == ({"/Type3"}, True)
    assert drawn(tmp_path, "font.family: Wedges\npdf.fonttype: 3", "Cost", ".pdf")[1] == []
    assert kinds_of_fonts(drawn(tmp_path, "", "Cost", ".pdf")[0]) == {"/Type0"}


def test_figure_that_the_user_saves_has_no_type_3(tmp_path):
    with paper_style(tmp_path):
        figure = Figure()
        figure.text(0, 0, "Cost")
        embed_fonts(figure)
    figure.savefig(tmp_path / "a.pdf")
    assert kinds_of_fonts((tmp_path / "a.pdf").read_bytes()) == {"/Type0"}


def test_callers_cycle_of_colour_arrays_is_kept(tmp_path):
    greys = list(np.linspace([0, 0, 0], [0.9, 0.9, 0.9], 10))
    with (
        mpl.rc_context({"axes.prop_cycle": mpl.cycler(color=greys)}),
        paper_style(tmp_path, keeps_changes=True),
    ):
        assert np.array_equal(mpl.rcParams["axes.prop_cycle"].by_key()["color"], greys)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("font.size", 10),
        ("figure.figsize", [6.4, 4.8]),
        ("lines.linewidth", 1.5),
        ("legend.fontsize", "medium"),
        ("savefig.dpi", "figure"),
        (
            "axes.prop_cycle",
            mpl.cycler(color=list(mpl.rcParamsDefault["axes.prop_cycle"].by_key()["color"])),
        ),
    ],
)
def test_callers_setting_is_kept_although_it_is_the_default(tmp_path, name, value):
    assert value == mpl.rcParamsDefault[name]
    with paper_style(tmp_path, keeps_changes=True):
        assert mpl.rcParams[name] != value
    with mpl.rc_context({name: value}), paper_style(tmp_path, keeps_changes=True):
        assert (mpl.rcParams[name], mpl.rcParams["axes.linewidth"]) == (value, 0.6)


def test_figure_function_can_undo_a_switch_and_a_setting_of_the_project(tmp_path):
    (tmp_path / "matplotlibrc").write_text("axes.grid: True")
    with paper_style(tmp_path):
        mpl.rcParams.update({"axes.spines.top": True, "axes.grid": False})
        with paper_style(tmp_path, keeps_changes=True):
            found = [
                mpl.rcParams[f"axes.{name}"] for name in ("spines.top", "grid", "spines.right")
            ]
    assert found == [True, False, False]


def test_settings_in_utf_16_are_named(tmp_path):
    (tmp_path / "matplotlibrc").write_text("font.size: 9", "utf-16")
    with pytest.raises(UserError, match="Save it as UTF-8"), paper_style(tmp_path):
        pass


def test_font_of_a_formula_logs_nothing(tmp_path, caplog):
    drawn(tmp_path, "", r"$\bar G$ and $G'$", ".pdf")
    assert [each.message for each in caplog.records if each.levelname == "WARNING"] == []
