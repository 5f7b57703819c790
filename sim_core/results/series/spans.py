"""Shorten a long curve to the means of spans of steps. Taking every n-th step would hide cycles."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np
from numpy.typing import NDArray

from quorumlab.sim_core.results.events import Values

if TYPE_CHECKING:
    import pandas as pd


class Spans(NamedTuple):
    """Steps from 0 on, divided into spans of equal width. The last span may be shorter."""

    n_steps: int
    width: int

    @classmethod
    def of(cls, n_steps: int, most: int) -> Spans:
        """Divide the steps into at most `most` spans that are as narrow as possible."""
        return cls(n_steps, max(1, -(-n_steps // max(1, most))))

    @property
    def firsts(self) -> NDArray[np.intp]:
        """The first step of each span."""
        return np.arange(0, self.n_steps, self.width)

    @property
    def lasts(self) -> NDArray[np.intp]:
        """The last step of each span."""
        return np.minimum(self.firsts + self.width, self.n_steps) - 1

    @property
    def middles(self) -> NDArray[np.intp]:
        """The middle step of each span, rounded down."""
        return (self.firsts + self.lasts) // 2

    def means(self, values: Values) -> Values:
        """Return the mean of the defined values in each span of `[..., n_steps]`, or else NaN.

        >>> Spans.of(5, most=3).means(np.array([1, 3, np.nan, 4, np.nan])).tolist()
        [2.0, 4.0, nan]
        """
        if self.width == 1:
            return values
        is_known = ~np.isnan(values)
        firsts = self.firsts
        with np.errstate(over="ignore", invalid="ignore"):  # such spans become gaps
            sums = np.add.reduceat(np.where(is_known, values, 0.0), firsts, axis=-1)
            means: Values = sums / np.add.reduceat(is_known, firsts, axis=-1, dtype=np.intp)
        return means


def span_notes(width: int, what: str = "steps") -> list[str]:
    """Return a note that explains the spans, or an empty list if nothing was averaged."""
    return [f"values are means over spans of {width:,} {what}"] if width > 1 else []


def mean_samples(samples: pd.DataFrame, most: int) -> tuple[pd.DataFrame, list[str]]:
    """Return at most `most` rows, and their `span_notes`.

    Numbers are means of spans of rows. The index and other columns are those of the middle row.
    """
    spans = Spans.of(len(samples), most)
    numbers = samples.select_dtypes("number")
    means = {str(name): spans.means(column.to_numpy("float64")) for name, column in numbers.items()}
    return samples.iloc[spans.middles].assign(**means), span_notes(spans.width, "samples")
