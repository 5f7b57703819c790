"""Read a `Picture` from a Matplotlib figure that has been drawn.

`shapes` finds the marks of a panel in pixels, `texts` reads what is typeset, `axes` and `legends`
read the guides, `crowding` finds what hides something else, and `reader` puts the panels together.

An artist's class only tells what kind of thing it is. What a mark means follows from its position
and looks alone. The labels of artists, their data in the units of the axes, and the sharing of axes
are never used.
"""
