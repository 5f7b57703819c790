"""Read a `Picture` from the SVG that Vega has rendered.

`elements` gives each element its place on the page, `axes` and `legends` read the guides, `marks`
reads the shapes in a panel, and `reader` finds the panels with their headings.

Vega's classes only tell what kind of thing an element is, such as a label of an axis. What a mark
means follows from its position and looks alone. The order of panels in the file, the chart's data
and the labels for screen readers are never used.
"""
