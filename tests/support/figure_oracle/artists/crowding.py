"""Find what is cut off by the edge of a figure, and what hides something else."""

from itertools import combinations

import numpy as np
from matplotlib.path import Path

from tests.support.figure_oracle.artists.texts import TOUCH_PIXELS, outline, shown, tick_labels

FILLED = ("bar", "box", "tile", "band")


def flaws_of_texts(figure, legends):
    texts = list(figure.texts)
    for axes in figure.axes:
        texts += [axes.title, *axes.texts]
        for axis in (axes.xaxis, axes.yaxis):
            texts += [axis.label, axis.get_offset_text(), *(text for _, text in tick_labels(axis))]
    in_legends = [text for each in legends for text in (each.get_title(), *each.get_texts())]
    outlines = {text: outline(text) for text in [*texts, *in_legends] if shown(text)}
    boxes = {text: path.get_extents() for text, path in outlines.items()}
    for text, box in boxes.items():
        if (box.p0 < 0).any() or (box.p1 > figure.bbox.p1).any():
            yield "text is cut off", repr(shown(text))
        if text not in in_legends and any(box.overlaps(axes.bbox) for axes in figure.axes):
            yield "text reaches into a panel", repr(shown(text))
    for text, other in combinations(outlines, 2):
        if boxes[text].overlaps(boxes[other]) and outlines[text].intersects_path(outlines[other]):
            yield "texts overlap", f"{shown(text)!r} and {shown(other)!r}"


def flaws_of_legend(legend, shapes):
    box = legend.get_window_extent().padded(-TOUCH_PIXELS)
    for shape in shapes:
        if _touches(shape, box):
            yield "legend covers a mark", shape.kind


def _touches(shape, box):
    out = np.column_stack(np.broadcast_arrays(shape.x, shape.y))
    back = np.column_stack(np.broadcast_arrays(shape.x, shape.top)) if len(shape.top) else out
    points = np.concatenate([out, back[::-1], out[:1]])
    is_filled = shape.kind in FILLED
    return box.count_contains(points) or Path(points).intersects_bbox(box, filled=is_filled)
