"""The figures of a study that names none.

`forms` has the two forms in which findings hold them. `descriptions` chooses at most three ordinary
descriptions, which a user can paste into the study. What no description can say gets a picture of its
own: `tradeoffs`, `uncertainty` and `tornados` here, and the `pictures.py` of a method. These draw with
the parts in `canvas`. `of_points` puts the figures of compared points in their order.

For example, a sweep of `rate` and `tills` for a model with steps gets:

    outcomes: {x: rate, y: wait, color: tills}
    over_time: {x: step, y: wait, color: rate, facet: tills}
"""
