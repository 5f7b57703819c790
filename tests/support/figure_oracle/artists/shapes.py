"""Find the marks of a panel, with their looks and their positions in pixels."""

from typing import NamedTuple

import numpy as np
from matplotlib.collections import LineCollection, PolyCollection, PolyQuadMesh, QuadMesh
from matplotlib.colors import to_rgba
from matplotlib.patches import Rectangle

from tests.support.figure_oracle.picture import Unreadable

RUN_POINTS = 3
"""A smaller dot is a single run."""
THIN_POINTS = 1
"""A thinner line is a single run, or a whisker."""
BLACK = (0, 0, 0)


class Shape(NamedTuple):
    """Has the `kind`s of a `Mark`. A bar, a box and a tile have the x of both their sides."""

    kind: str
    x: np.ndarray
    y: np.ndarray
    look: dict
    top: np.ndarray = ()


def rgb(colour):
    return tuple(round(255 * part) for part in to_rgba(colour)[:3])


def dash_of(line):
    """Return the lengths of a line's dashes. Matplotlib's getter calls all patterns `--`."""
    return tuple(line._unscaled_dash_pattern[1] or ())


def marker_of(line):
    return None if line.get_marker() in ("None", "none", "", None) else line.get_marker()


def fill_of(patch):
    return {"colour": rgb(patch.get_facecolor()), "hatch": patch.get_hatch() or ""}


def shapes_in(axes):
    """Return what a panel shows.

    Raises:
        Unreadable: It has an artist of an unknown kind.
    """
    patches = [_patch(each) for each in axes.patches if _is_visible(each)]
    lines = [each for each in axes.lines if _is_visible(each)]
    boxes = [each for each in patches if each.kind == "box"]
    strokes = [each for each in lines if boxes and marker_of(each) is None]
    found = [*patches, *_parts_of_boxes(boxes, strokes)]
    for line in lines:
        if line not in strokes:
            found += _line(line)
    for collection in filter(_is_visible, axes.collections):
        if isinstance(collection, QuadMesh | PolyQuadMesh):
            found += _tiles(collection)
        elif isinstance(collection, LineCollection):
            found += _error_bars(collection, patches)
        elif isinstance(collection, PolyCollection):
            found += _bands(collection)
        else:
            raise Unreadable(f"a panel has a {type(collection).__name__}")
    return found


def _is_visible(artist):
    return artist.get_visible() and artist.get_alpha() != 0


def _pixels(artist, path):
    return artist.get_transform().transform(path.vertices)


def _patch(patch):
    corners = _pixels(patch, patch.get_path())[:4]
    (left, low), (right, top) = corners.min(axis=0), corners.max(axis=0)
    if not isinstance(patch, Rectangle):
        return Shape("box", [left, right], [low], fill_of(patch), [top])
    is_endless = low < -10 * patch.axes.bbox.height  # 0 on a logarithmic axis
    return Shape(
        "bar", [left, right], [patch.axes.bbox.y0 if is_endless else low], fill_of(patch), [top]
    )


def _parts_of_boxes(boxes, strokes):
    """Whiskers and medians are black, and belong to the box at their place."""
    parts = {place: [] for place in range(len(boxes))}
    for stroke in strokes:
        points = _pixels(stroke, stroke.get_path())
        owners = [
            k for k, box in enumerate(boxes) if abs(np.mean(box.x) - points[:, 0].mean()) < 0.1
        ]
        if len(owners) != 1:
            raise Unreadable(f"a line belongs to {len(owners)} boxes")
        parts[owners[0]].append((points, stroke.get_linewidth()))
    for box, own in zip(boxes, parts.values(), strict=True):
        middle = [np.mean(box.x)]
        whiskers = [points[:, 1] for points, _ in own if np.ptp(points[:, 0]) == 0]
        level = [(points[0, 1], width) for points, width in own if np.ptp(points[:, 0]) > 0]
        caps = sorted(y for y, width in level if width <= THIN_POINTS)
        ends = zip(whiskers, (*box.y, *box.top), caps, strict=True)
        if any({*whisker} != {edge, cap} for whisker, edge, cap in ends):
            raise Unreadable("a whisker does not join its box and its cap")
        yield Shape("range", middle, caps[:1], box.look, caps[1:])
        yield from (Shape("median", middle, [y], box.look) for y, w in level if w > THIN_POINTS)


def _pieces(points):
    """Return the indices of each unbroken piece."""
    indices = np.flatnonzero(np.isfinite(points).all(axis=1))
    return [
        each for each in np.split(indices, np.flatnonzero(np.diff(indices) > 1) + 1) if len(each)
    ]


def _line(line):
    marker = marker_of(line)
    if marker in ("_", "|"):  # the caps of error bars
        return
    points = line.get_transform().transform(line.get_xydata())
    if marker == "x" or (marker == "X" and rgb(line.get_markeredgecolor()) == (255, 255, 255)):
        yield from (Shape("cross", [x], [y], {}) for x, y in points)
        return
    is_joined = line.get_linestyle() != "None"
    is_thin = is_joined and line.get_linewidth() < THIN_POINTS
    kind = "run" if is_thin or line.get_markersize() < RUN_POINTS else "dot"
    every = line.get_markevery()
    is_marked = np.zeros(len(points), dtype=bool)
    is_marked[every if isinstance(every, list) else slice(None, None, every)] = marker is not None
    of_dots = {"colour": rgb(line.get_markerfacecolor())}
    if marker != ".":
        of_dots["shape"] = marker
    per_value = 2 if line.get_drawstyle().startswith("steps") else 1
    line.recache()  # drawing its markers has left the line with a path without steps
    vertices = _pixels(line, line.get_path())
    for piece in _pieces(points):
        has_line = is_joined and len(piece) > 1
        look = of_dots if is_marked[piece].any() else {}
        if has_line:
            look = look | {"colour": rgb(line.get_color()), "dash": dash_of(line)}
            x, y = vertices[per_value * piece[0] : per_value * piece[-1] + 1].T
            yield Shape("trace" if is_thin else "line", x, y, look)
        if every is None or not has_line:  # other markers only tell the lines apart
            yield from (Shape(kind, [x], [y], look) for x, y in points[piece[is_marked[piece]]])


def _error_bars(collection, bars):
    """A black error bar belongs to the bar at its place."""
    colour = rgb(collection.get_color()[0])
    for path in collection.get_paths():
        x, y = np.sort(_pixels(collection, path), axis=0).T
        beneath = [bar.look for bar in bars if bar.x[0] < x[0] < bar.x[1] and colour == BLACK]
        look = beneath[0] if beneath else {"colour": colour}
        if x[0] != x[1]:
            yield Shape("span", x, y[:1], look)
        elif y[0] != y[1]:
            yield Shape("range", x[:1], y[:1], look, y[1:])


def _bands(collection):
    """A band goes out along one edge and back along the other. Without width it is invisible."""
    look = {"colour": rgb(collection.get_facecolor()[0])}
    if collection.get_alpha() is None:
        look["hatch"] = collection.get_hatch() or ""
    for path in collection.get_paths():
        points = _pixels(collection, path)[:-1]
        half = len(points) // 2
        out = points[1:half]
        back = points[:half:-1]
        assert np.array_equal(out[:, 0], back[:, 0]), "a band is not upright"
        if len(out) > 1:
            low, top = np.sort([out[:, 1], back[:, 1]], axis=0)
            yield Shape("band", out[:, 0], low, look, top)


def _tiles(mesh):
    for path, colour in zip(mesh.get_paths(), mesh.get_facecolor(), strict=True):
        corners = _pixels(mesh, path)
        (left, low), (right, top) = corners.min(axis=0), corners.max(axis=0)
        if colour[3] > 0:
            look = {"colour": rgb(colour), "hatch": mesh.get_hatch() or ""}
            yield Shape("tile", [left, right], [low], look, [top])
