"""Read the shapes in one panel against its axes and the legends."""

import re
from dataclasses import dataclass, field

from tests.support.figure_oracle.keys import is_neutral
from tests.support.figure_oracle.picture import Mark, Reading, Unreadable, number_in
from tests.support.figure_oracle.scales import PRECISION_PIXELS, Categories
from tests.support.figure_oracle.svg.elements import (
    colour_of,
    dash_of,
    pieces,
    radius_of,
    rectangle,
    rgb,
    shape_of,
)

JITTER_PIXELS = 9
"""Single runs are spread sideways, so that they do not hide each other."""
BOX_PIXELS = 3
"""A line that is thicker than this is a box."""
RUN_PIXELS = 3
"""A dot with a smaller radius is a single run."""
TRACE_PIXELS = 1
"""A line that is no thicker is a single run."""


@dataclass(frozen=True)
class MarkReader:
    frame: object
    x_scale: object
    y_scale: object
    legends: list
    key: object
    flaws: list
    _boxes: dict = field(default_factory=dict)
    """The looks of boxes and bars by their x position. A median or an error bar belongs to the one there."""

    def read(self):
        readers = {
            "mark-area": self._bands,
            "mark-line": self._lines,
            "mark-rect": self._rectangle,
            "mark-rule": self._rule,
            "mark-symbol": self._symbol,
            "mark-text": self._text,
        }
        shapes = [shape for shape in self.frame.items("role-mark") if shape.opacity > 0]
        return tuple(
            mark
            for name, read in readers.items()
            for shape in shapes
            if shape.parent.has(name)
            for mark in read(shape)
        )

    def _mark(self, kind, xs, ys, look, tops=(), value=None):
        if kind in ("dot", "line", "median", "run", "trace"):
            self._check_readable([] if kind == "run" else xs, ys)
        x_pixels = JITTER_PIXELS if kind == "run" else PRECISION_PIXELS
        return Mark(
            kind=kind,
            x=tuple(self.x_scale.read(x, x_pixels) for x in xs),
            y=tuple(map(self.y_scale.read, ys)),
            top=tuple(map(self.y_scale.read, tops)),
            value=value,
            entries=tuple(legend.labels_like(look) for legend in self.legends) if look else (),
            is_neutral=bool(look) and is_neutral(look["colour"]),
        )

    def _check_readable(self, xs, ys):
        width, height = self.frame.size
        for name, scale, positions, start, length in (
            ("x", self.x_scale, xs, self.frame.x, width),
            ("y", self.y_scale, ys, self.frame.y, height),
        ):
            for position in positions:
                where = f"at {name} = {scale.read(position)}"
                if not start - 1 <= position <= start + length + 1:
                    self.flaws.append(("mark is outside its panel", where))
                    break
                if scale.is_sparse_at(position):
                    self.flaws.append(("labels are too sparse", where))
                    break

    def _lines(self, path):
        look = {"colour": colour_of(path), "dash": dash_of(path)}
        kind = "trace" if path.number("stroke-width") <= TRACE_PIXELS else "line"
        for piece in pieces(path):
            if len(piece) > 1:
                yield self._mark(kind, *zip(*piece, strict=True), look)

    def _bands(self, path):
        """A band goes out along one edge and back along the other. Without width it is invisible."""
        for piece in pieces(path):
            half = len(piece) // 2
            edges = list(zip(piece[:half], reversed(piece[half:]), strict=True))
            assert all(out[0] == back[0] for out, back in edges), "a band is not upright"
            if half > 1:
                xs = [out[0] for out, _ in edges]
                lows = [max(out[1], back[1]) for out, back in edges]
                tops = [min(out[1], back[1]) for out, back in edges]
                yield self._mark("band", xs, lows, {"colour": colour_of(path)}, tops)

    def _rule(self, line):
        look = {"colour": colour_of(line)}
        xs = sorted([line.x, line.x + line.number("x2")])
        top, low = sorted([line.y, line.y + line.number("y2")])
        if line.number("stroke-width", 1) > BOX_PIXELS:
            self._boxes[round(line.x, 1)] = look
            yield self._mark("box", xs[:1], [low], look, [top])
        elif xs[0] != xs[1]:
            yield self._mark("span", xs, [low], look)
        elif top != low:
            if is_neutral(look["colour"]):
                look = self._boxes.get(round(line.x, 1), look)
            yield self._mark("range", xs[:1], [low], look, [top])

    def _rectangle(self, path):
        left, top, width, height = rectangle(path)
        middle = [left + width / 2]
        colour = colour_of(path)
        if not isinstance(self.y_scale, Categories):
            look = {"colour": colour, "opacity": path.opacity}
            self._boxes[round(middle[0], 1)] = look
            if height > 0:
                yield self._mark("bar", middle, [top + height], look, [top])
        elif self.legends:
            yield self._mark("tile", middle, [top + height / 2], {"colour": colour})
        elif not is_neutral(colour):
            if self.key is None:
                raise Unreadable("a heat map has no key")
            if self.key.scale.is_sparse_at(self.key.position_of(colour)):
                self.flaws.append(
                    ("labels are too sparse", f"in the key at {self.key.read(colour)}")
                )
            yield self._mark("tile", middle, [top + height / 2], {}, value=self.key.read(colour))

    def _symbol(self, path):
        look = {"colour": colour_of(path), "shape": shape_of(path)}
        kind = "run" if radius_of(path) < RUN_PIXELS else "dot"
        if rgb(path.attributes.get("fill")) == (255, 255, 255) and round(path.x, 1) in self._boxes:
            kind = "median"
            look = self._boxes[round(path.x, 1)]
        if look["colour"] is not None:
            yield self._mark(kind, [path.x], [path.y], look)

    def _text(self, text):
        if text.text == "×":
            yield self._mark("cross", [text.x], [text.y], {})
        elif number_in(text.text) is not None:
            yield self._mark("number", [text.x], [text.y], {}, value=_rounded(text.text))


def _rounded(text):
    """Return the values that round to a label. The last zeros of a large number may be rounded too."""
    digits = re.match(r"[-−]?([\d,.]+)", text)
    whole, _, decimals = digits[1].replace(",", "").partition(".")
    n_rounded = 0 if decimals else min(len(whole) - len(whole.rstrip("0")), max(len(whole) - 3, 0))
    unit = number_in("1" + text[digits.end() :]) * 10.0 ** (n_rounded - len(decimals))
    return Reading(number_in(text) - 0.501 * unit, number_in(text) + 0.501 * unit)
