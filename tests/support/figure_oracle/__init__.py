"""Random figures of random studies: the rendered pictures must show what a plain loop computes.

    python -m tests.support.figure_oracle 40 1

A seed gives a study (`studies`) with its model (`models`), and several `descriptions` of figures,
each a set of `fields`. `variations` gives the later ones estimators, bars, single runs and `titles`.
Each figure then takes two paths, which share no code:

    by_hand -> cells -> values -> estimates -> expected      the curves that the figure must have
    through_quorumlab -> svg/ or artists/ -> picture         the marks that a reader sees

`svg` reads Altair's picture, and `artists` that of Matplotlib. Both use `scales` and `keys`, and turn
titles back into names with a `glossary`. `scenarios` says when `part` is a factor, and `single_runs`
what `kind: runs` draws. `finite` leaves out the infinite marks, which only the CSV has.

`judging` compares each picture with the curves in both directions. It asks `naming` which curve a
heading or a legend entry stands for, `wanted` which marks a curve needs, and `words` whether the axes
and the caption tell the truth. `defaults` finds out what the default figure claims to show, and
`source_data` compares the figure's CSV. `trying` does all this for one seed. `situations` names what
the seeds of the quick test must cover. Every third seed also tries a figure function, in `functions`.
"""
