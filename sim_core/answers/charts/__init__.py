"""The default charts of an experiment that describes no figures, labelled with its verdicts.

`gallery` chooses the charts. `points` draws means, differences and rankings, `time_courses` the
curves, `tradeoffs` two metrics at once, and `uncertainty` bands, inputs and tornados.
"""
