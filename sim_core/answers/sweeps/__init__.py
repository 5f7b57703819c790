"""The wording and the tables of a sweep. `inference/sweeps` has decided which claims hold.

`as_drawn` finds the points, estimates and roles of the figures, and `curves` the curves along each
factor. `clauses` puts those into words, `sentences` joins the clauses, and `answer` chooses among
the sentences. `tables` has the means and the effects.
"""
