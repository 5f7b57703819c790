"""The elements of an SVG, with their places on the page and their looks."""

import re
from dataclasses import dataclass, field
from xml.etree import ElementTree

NUMBER = r"-?\d*\.?\d+(?:e[-+]?\d+)?"
COLOURS = {"white": "#ffffff", "black": "#000000", "gray": "#808080", "grey": "#808080"}


@dataclass(eq=False)
class Element:
    tag: str
    attributes: dict
    text: str
    x: float
    y: float
    parent: Element | None
    children: list = field(default_factory=list)

    def has(self, name):
        return name in self.attributes.get("class", "").split()

    def number(self, name, default=0.0):
        return float(self.attributes.get(name, default))

    def walk(self):
        yield self
        for child in self.children:
            yield from child.walk()

    def items(self, name):
        """Return the children of all groups of a class, at any depth."""
        return [item for group in self.walk() if group.has(name) for item in group.children]

    def ancestors(self):
        return [self.parent, *self.parent.ancestors()] if self.parent else []

    @property
    def opacity(self):
        return self.number("opacity", 1) * self.number("fill-opacity", 1)

    @property
    def shown_text(self):
        return self.text if self.opacity > 0 else ""

    @property
    def size(self):
        """The width and height of a group of Vega's, or of a rectangle."""
        path = self if self.tag == "path" else self.children[0]
        return rectangle(path)[2:]


def parse(svg):
    return _element(ElementTree.fromstring(svg), None)


def _element(node, parent):
    tag = node.tag.rpartition("}")[2]
    x, y = (parent.x, parent.y) if parent else (0, 0)
    shift = re.match(rf"translate\(({NUMBER}),({NUMBER})\)", node.get("transform", ""))
    if shift:
        x += float(shift[1])
        y += float(shift[2])
    attributes = {name: value for name, value in node.items() if not name.startswith("aria")}
    text = "; ".join(node.itertext()) if tag == "text" else ""
    element = Element(tag, attributes, text, x, y, parent)
    element.children.extend(_element(child, element) for child in node)
    return element


def rectangle(path):
    """Return left, top, width and height, which are all 0 if the path is no rectangle."""
    pattern = rf"M({NUMBER}),({NUMBER})h({NUMBER})v({NUMBER})h"
    found = re.match(pattern, path.attributes.get("d", ""))
    if not found:
        return 0, 0, 0, 0
    left, top, width, height = map(float, found.groups())
    return path.x + left, path.y + top, width, height


def pieces(path):
    """Return the vertices of each unbroken piece of a path of straight segments."""
    outline = path.attributes.get("d", "")
    assert not re.search("[ACQSTHV]", outline.replace("NaN", "")), f"curved path: {outline[:80]}"
    return [
        [(path.x + float(x), path.y + float(y)) for x, y in re.findall(f"({NUMBER}),({NUMBER})", d)]
        for d in outline.split("M")[1:]
    ]


def rgb(colour):
    """Return red, green and blue from 0 to 255, or None for no colour."""
    if colour in (None, "none", "transparent"):
        return None
    colour = COLOURS.get(colour, colour)
    if colour.startswith("rgb"):
        return tuple(round(float(part)) for part in re.findall(NUMBER, colour)[:3])
    digits = colour[1:] if len(colour) == 7 else "".join(digit * 2 for digit in colour[1:])
    return tuple(bytes.fromhex(digits))


def colour_of(element):
    """Return the colour that one notices: the fill of a solid shape, or else the stroke."""
    fill = rgb(element.attributes.get("fill"))
    stroke = rgb(element.attributes.get("stroke"))
    if fill in (None, (255, 255, 255)) or shape_of(element) == "stroke":
        return stroke or fill
    return fill


def dash_of(element):
    lengths = tuple(map(float, re.findall(NUMBER, element.attributes.get("stroke-dasharray", ""))))
    return lengths if any(lengths[1::2]) else ()


def shape_of(element):
    """Return a value that is equal for symbols of the same shape, whatever their sizes."""
    outline = element.attributes.get("d", "")
    if re.fullmatch(rf"M{NUMBER},0L{NUMBER},0", outline):
        return "stroke"
    if "A" in outline:
        return "circle"
    return re.sub(NUMBER, lambda n: "0" if float(n[0]) == 0 else "-+"[float(n[0]) > 0], outline)


def radius_of(symbol):
    corners = re.findall(NUMBER, re.split("[Ah]", symbol.attributes["d"])[0])
    outline = symbol.number("stroke-width") if rgb(symbol.attributes.get("stroke")) else 0
    return max(abs(float(number)) for number in corners) + outline / 2
