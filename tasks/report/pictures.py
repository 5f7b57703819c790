"""Draw the charts of an experiment, and write their files.

vl-convert holds the interpreter's lock while it draws, so threads would gain nothing. A command
lets helper processes draw, and meanwhile makes the next charts. They are drawn in the order of the
report, which begins with the figure that the answer names.

`tasks/write_results.py` asks for them only with `output.plots`.
"""

from __future__ import annotations

from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING

from quorumlab.sim_core.findings.charts.drawing import start_engine
from quorumlab.sim_core.system.folders.workspace import write_whole
from quorumlab.tasks.prepared_pool import PreparedPool

if TYPE_CHECKING:  # they import Altair, which is slow
    from quorumlab.sim_core.findings.charts.gallery import Gallery, Section
    from quorumlab.sim_core.findings.charts.theme import Drawing, Picture


def prepare_drawing() -> None:
    """Do what the first picture of a process would wait for."""
    import_module("quorumlab.sim_core.findings.charts.theme")
    start_engine()


DRAWERS = PreparedPool(prepare_drawing, most=3)
"""Each takes most of a second to start vl-convert, and the command cannot keep more of them busy."""


def write_pictures(
    sections: Iterable[Section], folder: Path, origin: str
) -> tuple[Gallery, list[Path]]:
    """Write each chart as SVG, PNG and PDF. Return the pictures by their section, and the files."""
    from quorumlab.sim_core.findings.charts.gallery import drawings

    gallery: Gallery = {}
    files: list[Path] = []
    threads = ThreadPoolExecutor(max(1, DRAWERS.n_started), thread_name_prefix="drawing")
    try:
        if DRAWERS.n_started:
            asked = [
                (title, threads.submit(DRAWERS.call, _draw, drawing, origin))
                for title, drawing in drawings(sections)
            ]
            drawn = ((title, future.result()) for title, future in asked)
        else:
            drawn = ((title, _draw(drawing, origin)) for title, drawing in drawings(sections))
        for title, (picture, contents) in drawn:
            gallery.setdefault(title, []).append(picture)
            for name, content in contents.items():
                write_whole(folder / name, content)
                files.append(folder / name)
    finally:
        threads.shutdown(wait=False, cancel_futures=True)
    return gallery, files


def _draw(drawing: Drawing, origin: str) -> tuple[Picture, dict[str, str | bytes]]:
    picture = drawing.draw()
    return picture, picture.contents(origin)
