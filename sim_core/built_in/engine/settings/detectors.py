"""Anomaly detector settings."""

from __future__ import annotations

from typing import Annotated, Literal

from pydantic import Discriminator, Field, SerializeAsAny

from quorumlab.sim_core.built_in.engine.plugins import or_plugin
from quorumlab.sim_core.schema import Added, Frozen, Positive, PositiveShare


class Threshold(Frozen):
    """The anomaly score above which a flow is flagged."""

    mode: Literal["fixed", "quantile", "calibrated"] = "calibrated"
    """With `fixed`, the threshold is `value`. With `quantile`, a node flags the top `share` of its
    flows in each step. With `calibrated`, a node fits its threshold to its warm-up flows."""
    value: Positive = 3.0
    """The threshold in the mode `fixed`, in the units of the detector's score."""
    share: PositiveShare = 0.01
    """The share of the flows that score above the threshold, in each step (`quantile`) or in the
    benign warm-up (`calibrated`)."""


class DetectorBase(Frozen):
    """Common settings of detectors."""

    threshold: Threshold = Threshold()
    learn: bool = True
    """Whether the detectors go on learning after the warm-up."""


class MomentsBase(DetectorBase):
    """Common settings of detectors that learn exponentially weighted moments."""

    learning_rate: PositiveShare = 0.02
    """The weight of one step's flows in the exponentially weighted moments."""


class KnownMoments(MomentsBase):
    """Common settings of detectors that can start from known moments."""

    moments: Literal["warmup", "known"] = "warmup"
    """Whether the detector estimates its first mean and variance from the `warmup`, or takes them
    as `known` to be 0 and 1."""


class ZScoreDetector(KnownMoments):
    """Exponentially weighted mean and variance of each feature; `max` is a Shewhart chart."""

    kind: Literal["zscore"] = "zscore"
    aggregate: Literal["mean_square", "max", "upper_tail"] = "mean_square"
    """How a flow's z-scores make its score: as the mean of their squares (`mean_square`), as the
    largest absolute z (`max`), or as -log(1 - Phi(z)) of the largest z (`upper_tail`). The last
    detects only values above the mean."""
    robust: Added[bool] = False
    """Whether the detector clips values to 3 standard deviations before it learns from them."""


class MahalanobisDetector(MomentsBase):
    """Mahalanobis distance on an exponentially weighted correlation matrix."""

    kind: Literal["mahalanobis"] = "mahalanobis"
    ridge: Added[Positive] = 1e-3
    """The detector adds this to the diagonal of the correlation matrix, so that it can invert the
    matrix even if features are collinear."""


class HalfSpaceTreesDetector(DetectorBase):
    """Streaming half-space trees (Tan, Ting and Liu 2011)."""

    kind: Literal["half_space_trees"] = "half_space_trees"
    trees: int = Field(10, ge=1, le=1_000)
    """The number of trees of each node."""
    height: int = Field(8, ge=1, le=15)
    """The height of each tree."""
    size_limit: Added[float] = Field(0.1, ge=0, le=1)
    """A flow descends no further in a tree once its half-space holds less than this share of the
    window."""
    window: int = Field(250, ge=1, le=1_000_000)
    """The number of recently learned flows that a detector keeps as its reference."""


class IsolationForestDetector(DetectorBase):
    """Isolation Forest (Liu, Ting and Zhou 2008), refitted on a sliding window."""

    kind: Literal["isolation_forest"] = "isolation_forest"
    trees: int = Field(100, ge=1, le=1_000)
    """The number of trees of each node."""
    samples: Added[int] = Field(256, ge=2, le=4_096)
    """The largest number of flows from which a tree is grown."""
    shared: Added[bool] = False
    """Whether all nodes use one forest. That forest is grown from the warm-up of 64 nodes, and is
    never fitted again."""
    window: int = Field(512, ge=2, le=1_000_000)
    """The number of recently learned flows that a detector keeps as its reference."""
    refit_every: int = Field(50, ge=1)
    """A node fits its forest again after so many steps of learning. The nodes do that in different
    steps."""


class EcodDetector(DetectorBase):
    """Empirical cumulative distribution of each feature (Li et al. 2022)."""

    kind: Literal["ecod"] = "ecod"
    window: int = Field(512, ge=8, le=100_000)
    """The number of recently learned flows that a detector keeps as its reference."""


class HbosDetector(MomentsBase):
    """Histogram of each feature (Goldstein and Dengel 2012), with exponential forgetting."""

    kind: Literal["hbos"] = "hbos"
    bins: int = Field(10, ge=2, le=1_000)
    """The number of bins of equal width that cover the range of the warm-up."""


class EwmaDetector(KnownMoments):
    """EWMA control chart per feature (Roberts 1959), two-sided, from zero, asymptotic limits."""

    kind: Literal["ewma"] = "ewma"
    weight: PositiveShare = 0.1
    """The weight of the newest flow in the chart's statistic (lambda)."""


class CusumDetector(KnownMoments):
    """Tabular CUSUM per feature (Page 1954), two-sided, from zero."""

    kind: Literal["cusum"] = "cusum"
    slack: float = Field(0.5, ge=0)
    """Half of the shift that the chart should detect, in standard deviations (k)."""


DetectorConfig = SerializeAsAny[
    Annotated[
        ZScoreDetector
        | MahalanobisDetector
        | HalfSpaceTreesDetector
        | IsolationForestDetector
        | EcodDetector
        | HbosDetector
        | EwmaDetector
        | CusumDetector,
        Discriminator("kind"),
        or_plugin("detector"),
    ]
]
