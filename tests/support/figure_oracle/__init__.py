"""Random figures of random studies: the rendered picture must show what a plain loop computes.

    python -m tests.support.figure_oracle 60 1

A seed gives a study (`studies`) with its model (`models`), and several `descriptions` of figures.
Each figure then takes two paths, which share no code:

    by_hand -> cells -> values -> estimates -> expected      the curves that the figure must have
    through_quorumlab -> svg/ -> picture                     the marks that a reader sees

`judging` compares the two in both directions. It asks `naming` which curve a heading or a legend
entry stands for, and `wanted` which marks a curve needs. `defaults` finds out what the default figure
claims to show, and `source_data` compares the figure's CSV. `trying` does all this for one seed.
`situations` names what the seeds of the quick test must cover.

`picture` knows no file format. A reader for another library returns a `Picture`, and may use `scales`.
"""
