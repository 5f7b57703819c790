"""Which factor matters: Sobol' indices (`design=saltelli`) and elementary effects (`design=morris`).

Such a study is a sweep whose design tells the effects of the factors apart. `stored` arranges its runs
in the order of the design, `indices` has the estimators, and `wording` and `charts` present them.
"""
