"""The charts of experiments, and one way to turn them into files.

A chart passes through three forms, so that each output pays only for what it needs:

1. An Altair chart holds its data, and is what Python users get. `gallery.sections` decides which
   charts an experiment has, and puts the one that shows the answer first.
2. A `theme.Drawing` is that chart as Vega-Lite's JSON. It is only text, so another process can draw it.
3. A `theme.Picture` is the drawn SVG. Its files are SVG, PNG and PDF (`drawing`, `metadata`).

The charts themselves are in `points` (means, differences and rankings), `gallery` (curves over the
steps), `views` (a metric over factors), `outcomes` (a sweep's first figure), `tradeoffs`,
`uncertainty` and `agents`. `factors` chooses the views that become files, `assembly` turns their
templates into charts, and `theme` has the colours.

For example, a sweep of `rate` whose only outcome is `wait` gets the chart `over_wait` first.
`factors.named_chart` asks `Views` for it, and it ends as `plots/over_wait.png`.
"""
