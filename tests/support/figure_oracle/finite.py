"""What a picture can show of curves with infinite numbers. The CSV file must have all of them."""

from dataclasses import replace

import numpy as np

MARKS = (["value"], ["low", "high"], ["q1", "q3"])


def finite(expected):
    return replace(expected, curves=[_finite(curve) for curve in expected.curves])


def _finite(curve):
    rows = curve.rows.copy()
    for mark in (mark for mark in MARKS if mark[0] in rows):
        rows[mark] = rows[mark].astype(float)
        rows.loc[np.isinf(rows[mark]).any(axis=1), mark] = np.nan
    if "dots" in rows:
        rows["dots"] = rows["dots"].map(lambda dots: dots[~np.isinf(dots)] if np.ndim(dots) else ())
    runs = [
        run._replace(rows=[row for row in run.rows if np.isfinite(row["value"])])
        for run in curve.runs
    ]
    kept = [run for run, whole in zip(runs, curve.runs, strict=True) if run.rows or not whole.rows]
    return replace(curve, rows=rows, runs=tuple(kept))
