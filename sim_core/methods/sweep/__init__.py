"""Points that the user gives or a design makes, with the same number of replicates each.

`method` decides which question is put to the points. The statistics that answer it are in
`sim_core.inference`. `ranges` describes points that are not compared, and `wording` has
the sentences for a paper.
"""
