"""Which values a heading or a legend entry stands for.

A label is a list such as "grid, size 100". It need not name every factor, but it must leave no
choice. `judging` checks that.
"""

import re

from tests.support.figure_oracle.picture import shows, spoken


def names_values(label, values, title=""):
    """Return whether all that a label says is true of the values. A bare number needs the `title`."""
    words = (
        re.sub(r"^\([a-z]\) |, relative to the control$", "", label).replace(" = ", " ").split(", ")
    )
    return all(
        any(_says(spoken(word), name, value, spoken(title)) for name, value in values.items())
        for word in words
    )


def quantity_on(title):
    """Return the entry of `y` in the title of an axis."""
    return re.sub(r"^(SD|RMS) of |, relative to the control|, log scale| so far", "", title)


def _says(word, name, value, title):
    if word.startswith(f"{spoken(name)} ") and shows(word[len(name) + 1 :], value):
        return True
    return (isinstance(value, str) or spoken(name) in title) and shows(word, value)


def entries_of(curve, legends):
    """Return, for each legend, the labels that describe a curve."""
    values = curve.colour | {"outcome": curve.outcome}
    return tuple(
        frozenset(label for label in legend.labels if names_values(label, values, legend.title))
        for legend in legends
    )


def looks_like(mark, entries):
    """Return whether a mark looks like these entries, and like none in a legend that has none."""
    return not mark.entries or all(
        own & seen if own else not seen for own, seen in zip(entries, mark.entries, strict=True)
    )
