"""Draw the charts of an experiment, and write their files.

vl-convert holds the GIL while it draws, so threads alone would not help. A command therefore draws
in helper processes, and builds the next charts in the meantime. Charts are drawn in the order in
which they appear in the report, which begins with the figure that the answer refers to.

`tasks/stages/write_results.py` requests the charts only if `output.plots` is set.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING

from quorumlab.sim_core.figures.charts.drawing import start_engine
from quorumlab.sim_core.system.folders.workspace import write_whole
from quorumlab.tasks.processes.prepared_pool import PreparedPool

if TYPE_CHECKING:  # they import Altair, which is slow
    from quorumlab.sim_core.answers.charts.gallery import Gallery
    from quorumlab.sim_core.figures.charts.sections import Section
    from quorumlab.sim_core.figures.charts.theme import Drawing, Picture


def prepare_drawing() -> None:
    """Import the chart code and start vl-convert, so that the first chart is not delayed."""
    import_module("quorumlab.sim_core.figures.charts.theme")
    start_engine()


DRAWERS = PreparedPool(prepare_drawing, most=3)
"""The helper processes that draw charts.

Each takes almost a second to start, and a command cannot keep more than 3 of them busy.
"""


def write_pictures(
    sections: Iterable[Section],
    folder: Path,
    origin: str,
    meanwhile: Callable[[], None] = lambda: None,
) -> tuple[Gallery, list[Path]]:
    """Write each chart as SVG, PNG, PDF and CSV. Return the pictures by section, and the file paths.

    `meanwhile` is other work of this process, which is done while the helpers draw.
    """
    from quorumlab.sim_core.answers.charts.gallery import drawings
    from quorumlab.sim_core.figures.charts.source_data import csv_of

    gallery: Gallery = {}
    files: list[Path] = []
    threads = ThreadPoolExecutor(max(1, DRAWERS.n_started), thread_name_prefix="drawing")
    try:
        if DRAWERS.n_started:
            futures = [
                (title, threads.submit(DRAWERS.call, _draw, drawing, origin), csv_of(chart))
                for title, drawing, chart in drawings(sections)
            ]
            drawn = ((title, future.result(), csv) for title, future, csv in futures)
        else:
            drawn = (
                (title, _draw(drawing, origin), csv_of(chart))
                for title, drawing, chart in drawings(sections)
            )
        meanwhile()
        for title, (picture, contents), csv in drawn:
            gallery.setdefault(title, []).append(picture)
            for name, content in (contents | {f"{picture.name}.csv": csv}).items():
                write_whole(folder / name, content)
                files.append(folder / name)
    finally:
        threads.shutdown(wait=False, cancel_futures=True)
    return gallery, files


def _draw(drawing: Drawing, origin: str) -> tuple[Picture, dict[str, str | bytes]]:
    picture = drawing.draw()
    return picture, picture.contents(origin)
