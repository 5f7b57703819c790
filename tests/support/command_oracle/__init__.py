"""Random sequences of commands in one workspace, after each of which two invariants must hold.

    make sequences SEQUENCES=2000 SEED=1

1. What a finished experiment says changes only through a command that names it.
2. In a used workspace, a command answers as it would in an empty one. If its name is taken, the old
   experiment is extended, or kept whole under a dated name.

A seed gives a sequence (`machine`) of `rules`. They edit a project (`projects`), and type the commands
of `studies` into a `terminal`. The `judge` compares `readings` of each experiment with earlier ones,
and with the right `answers`. It knows only what a user can see.

To add a command, write a function in `rules`. Some sequences mix sweeps with a `search` or a
`calibration`. Each of these has a folder with its own `studies`, `answers` and `rules`.
"""
