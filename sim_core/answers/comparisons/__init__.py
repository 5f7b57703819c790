"""The words for the results of `inference` that compare points.

`verdicts`, `rankings` and `tradeoffs` each word one kind of result, and `cautions` the reasons to
doubt it. `tables` has their tables, and `legends` explains those. `stated` joins results with their
sentences, for Python.
"""
