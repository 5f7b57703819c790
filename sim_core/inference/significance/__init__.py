"""The statistical tests, as functions of arrays. They know nothing of runs, points or metrics.

`t_tests` has the paired test and Welch's, with the correction of `skewness`. `exact_tests` has
those for events. `holm` adjusts a family of p-values, and `power` plans a number of replicates.

SciPy supplies every distribution, through `scipy.special`. Importing `scipy.stats` would make a
small command a third slower, so only Fisher's test does that.
"""
