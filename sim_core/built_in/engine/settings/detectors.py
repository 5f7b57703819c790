"""Anomaly detector settings."""

from __future__ import annotations

from typing import Annotated, Literal

from pydantic import Discriminator, Field, SerializeAsAny

from quorumlab.sim_core.built_in.engine.plugins import or_plugin
from quorumlab.sim_core.schema import Added, Frozen, Positive, PositiveShare


class Threshold(Frozen):
    """The anomaly score above which a flow is flagged."""

    mode: Literal["fixed", "quantile", "calibrated"] = "calibrated"
    """`fixed` uses `value`; `quantile` flags a node's top `share` in each step; `calibrated` fits
    the threshold to the warm-up flows."""
    value: Positive = 3.0
    """Threshold in `fixed` mode, in score units."""
    share: PositiveShare = 0.01
    """Share of flows above the threshold, in each step (`quantile`) or in the benign warm-up
    (`calibrated`)."""


class DetectorBase(Frozen):
    """Common settings of detectors."""

    threshold: Threshold = Threshold()
    learn: bool = True
    """Keep learning after the warm-up."""


class MomentsBase(DetectorBase):
    """Common settings of detectors that learn exponentially weighted moments."""

    learning_rate: PositiveShare = 0.02
    """Weight of one step's flows in the exponentially weighted moments."""


class KnownMoments(MomentsBase):
    """Common settings of detectors that can start from known moments."""

    moments: Literal["warmup", "known"] = "warmup"
    """Initial mean and variance: estimated from the `warmup`, or `known` to be 0 and 1."""


class ZScoreDetector(KnownMoments):
    """Exponentially weighted mean and variance of each feature; `max` is a Shewhart chart."""

    kind: Literal["zscore"] = "zscore"
    aggregate: Literal["mean_square", "max", "upper_tail"] = "mean_square"
    """Score of a flow: mean of z squared, the largest absolute z, or -log(1 - Phi(z)) of the largest z,
    which only detects values above the mean."""
    robust: Added[bool] = False
    """Learn from values clipped to 3 standard deviations."""


class MahalanobisDetector(MomentsBase):
    """Mahalanobis distance on an exponentially weighted correlation matrix."""

    kind: Literal["mahalanobis"] = "mahalanobis"
    ridge: Added[Positive] = 1e-3
    """Added to the correlation matrix's diagonal to keep it invertible with collinear features."""


class HalfSpaceTreesDetector(DetectorBase):
    """Streaming half-space trees (Tan, Ting and Liu 2011)."""

    kind: Literal["half_space_trees"] = "half_space_trees"
    trees: int = Field(10, ge=1, le=1_000)
    """Trees per node."""
    height: int = Field(8, ge=1, le=15)
    """Height of a tree."""
    size_limit: Added[float] = Field(0.1, ge=0, le=1)
    """Share of the window below which a descent stops."""
    window: int = Field(250, ge=1, le=1_000_000)
    """Size of the reference window of recently learned flows."""


class IsolationForestDetector(DetectorBase):
    """Isolation Forest (Liu, Ting and Zhou 2008), refitted on a sliding window."""

    kind: Literal["isolation_forest"] = "isolation_forest"
    trees: int = Field(100, ge=1, le=1_000)
    """Trees per node."""
    samples: Added[int] = Field(256, ge=2, le=4_096)
    """Maximum number of flows that a tree is grown from."""
    shared: Added[bool] = False
    """Use one forest for all nodes, grown from the warm-up of 64 nodes and never refitted."""
    window: int = Field(512, ge=2, le=1_000_000)
    """Size of the reference window of recently learned flows."""
    refit_every: int = Field(50, ge=1)
    """Learning steps between refits of a node's forest. Refits are staggered across nodes."""


class EcodDetector(DetectorBase):
    """Empirical cumulative distribution of each feature (Li et al. 2022)."""

    kind: Literal["ecod"] = "ecod"
    window: int = Field(512, ge=8, le=100_000)
    """Size of the reference window of recently learned flows."""


class HbosDetector(MomentsBase):
    """Histogram of each feature (Goldstein and Dengel 2012), with exponential forgetting."""

    kind: Literal["hbos"] = "hbos"
    bins: int = Field(10, ge=2, le=1_000)
    """Bins of equal width over the range of the warm-up."""


class EwmaDetector(KnownMoments):
    """EWMA control chart per feature (Roberts 1959), two-sided, from zero, asymptotic limits."""

    kind: Literal["ewma"] = "ewma"
    weight: PositiveShare = 0.1
    """Weight of the newest flow in the chart's statistic (lambda)."""


class CusumDetector(KnownMoments):
    """Tabular CUSUM per feature (Page 1954), two-sided, from zero."""

    kind: Literal["cusum"] = "cusum"
    slack: float = Field(0.5, ge=0)
    """Half the shift to detect, in standard deviations (k)."""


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
