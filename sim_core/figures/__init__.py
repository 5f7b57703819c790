"""Figures: from a study's description to a table of numbers, and from that table to a picture.

    description                  table       picture
    `settings/figures.py`  --->  `tables/`   --->  `plotting/` with Matplotlib, for files
                                             --->  `charts/` with Altair, for the explorer and Python

A table holds every number and word of its figure, so the drawing code only places them. `words.py`
has the titles that a study gives its factors and results, `colours.py` the colours of both
libraries, and `usual_view.py` the roles of factors if nobody has chosen them.

A wrong title is a warning, and no error. A command may sweep fewer values than its study has titles
for, and a correction simulates nothing.

A study's figure that names a wrong result is a warning, and no failure. Only runs show which
results exist, and the other figures and the results are still worth having.
"""
