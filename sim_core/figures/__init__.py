"""Figures: from a study's description to a table of numbers, and from that table to a picture.

    description                  table       picture
    `settings/figures.py`  --->  `tables/`   --->  `plotting/` with Matplotlib, for files
                                             --->  `charts/` with Altair, for the explorer and Python

A table holds every number and word of its figure, so the drawing code only places them. `words.py`
has the titles that a study gives its factors and results, `colours.py` the colours of both
libraries, and `usual_view.py` the roles of factors if nobody has chosen them.
"""
