"""Draw the chart that a `Figure` describes: for a study's `figures`, `Results.plot` and `quorumlab plot`.

`draw.py` takes these steps:

1. `roles.py` selects the points, and gives each factor its role. It needs no runs, so a wrong factor is
   refused before anything is simulated.
2. `values.py` gives each run the values of `y`, divided by those of its control if there is one.
3. One module draws each kind. `over_factors.py` has lines and heat maps, and uses the parts of the report's
   explorer (`charts/views.py`). `over_steps.py` has time courses, `over_outcome.py` one outcome over
   another, and `distributions.py` boxes, cumulative curves and shares. `frame.py` has what they share.

Two rules hold for every kind. The subtitle says what the value is, and over which factors it is averaged.
And points are averaged only if they are *balanced*: each mean covers the same values of the hidden factors.
Otherwise a curve would change where only the mix of points changes.
"""
