"""The charts of experiments, and one way to turn them into files.

A chart passes through three forms, so that each output pays only for the forms that it needs:

1. An Altair chart holds its data. Python users get this form (`sections`).
2. A `theme.Drawing` is that chart as Vega-Lite's JSON. It is only text, so another process can draw it.
3. A `theme.Picture` is the drawn SVG. Its files are SVG, PNG and PDF (`drawing`, `metadata`).

A figure over factors or over time gets its numbers as a table from `figures/tables`, and `of_table` places
its rows, with `encodings`, `layers` and `view_parts`. The files of a study's own figures come from
`figures/plotting` instead. For an experiment that describes no figures, these modules
choose them: `views` and `factors` (a metric over factors), `outcomes` (a sweep's first figure) and `agents`.
`answers/charts` has the charts that show verdicts, and decides which charts an experiment has. `assembly`
turns templates into charts, `theme` has the colours, and `source_data` writes a chart's numbers as CSV.

For example, a sweep of `rate` whose only outcome is `wait` gets the chart `over_wait` first.
`factors.named_chart` asks `Views` for it, and it ends as `plots/over_wait.png`.
"""
