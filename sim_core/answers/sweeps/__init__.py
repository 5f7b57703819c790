"""The wording and the tables of a sweep. `inference/sweeps` has decided which claims hold.

`clauses` puts the claims about one factor into words, `sentences` joins the clauses, and `answer`
chooses among the sentences. `tables` has the means and the effects, and `shapes_table` the shapes.
`as_drawn` makes the sentences follow the study's figures, and `best` ranks their curves.
"""
