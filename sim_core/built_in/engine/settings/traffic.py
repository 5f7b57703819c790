"""Traffic source settings."""

from __future__ import annotations

from typing import Annotated, Literal

from pydantic import Discriminator, Field, SerializeAsAny, model_validator

from quorumlab.sim_core.built_in.engine.plugins import or_plugin
from quorumlab.sim_core.schema import Added, Frozen, Positive, PositiveShare, Share, Texts

ATTACK_FAMILIES = ("port_scan", "ddos", "brute_force", "exfiltration", "beacon", "worm")
AttackFamily = Literal["port_scan", "ddos", "brute_force", "exfiltration", "beacon", "worm"]


class Campaign(Frozen):
    """An attack campaign: its family, timing, targets and volume."""

    family: AttackFamily
    """Attack family."""
    start: int = Field(ge=0)
    """First step of the campaign (absolute)."""
    duration: int = Field(ge=1)
    """Length in steps."""
    node_share: PositiveShare = 1.0
    """Share of nodes under attack (spread `static`)."""
    flow_share: PositiveShare = 0.2
    """Share of a targeted node's flows that belong to the attack."""
    intensity: Positive = 1.0
    """Multiplier for the family's feature shift."""
    spread: Literal["static", "worm"] = "static"
    """`static` targets a fixed set of nodes; with `worm`, infected nodes infect their neighbours."""
    first_infected: int = Field(1, ge=1)
    """Nodes infected at the start (spread `worm`)."""
    transmission: Share = 0.05
    """Probability that an infectious node infects a neighbour in a step (spread `worm`)."""
    infectious_steps: int | None = Field(None, ge=1)
    """Steps that a node stays infectious (spread `worm`). Defaults to the rest of the campaign."""


class CampaignTraffic(Frozen):
    """Common settings of sources with an attack schedule."""

    warmup_flows: int = Field(256, ge=8, le=100_000)
    """Benign flows per node used to fit the detector and threshold before step 0."""
    campaigns: tuple[Campaign, ...] = Field((), max_length=64)
    """Schedule of attacks."""
    drift: float = Field(0.0, ge=0)
    """Drift of each node's traffic: standard deviations of every feature in 1,000 steps, up or down."""
    day_amplitude: float = Field(0.0, ge=0)
    """Amplitude of the day cycle of the volume features, in standard deviations."""
    day_steps: Added[int] = Field(1_440, ge=2)
    """Length of a day."""


class SyntheticTraffic(CampaignTraffic):
    """Benign flows from service profiles, attacks from a schedule of campaigns."""

    kind: Literal["synthetic"] = "synthetic"
    mixture_alpha: Positive = 1.0
    """Dirichlet concentration of each node's service mix. Smaller values make nodes differ more."""


class GaussianTraffic(CampaignTraffic):
    """Standard normal benign flows; attacks shift every feature. For controls and checks against theory."""

    kind: Literal["gaussian"] = "gaussian"
    features: int = Field(1, ge=1, le=256)
    """Features of a flow; a campaign shifts each by `intensity` standard deviations."""


class ReplayTraffic(Frozen):
    """Common settings of sources that replay recorded flows."""

    path: str | None = None
    """Data file or folder. Built-in data sets default to their folder in QUORUMLAB_DATA."""
    split: Literal["iid", "dirichlet", "column", "time"] = "iid"
    """Assignment of rows to nodes: all rows to every node (`iid`), Dirichlet(`split_alpha`) over
    labels, by an id `column`, or in consecutive `time` slices."""
    split_alpha: Positive = 1.0
    """Concentration of the `dirichlet` split. Smaller values make the nodes' labels differ more."""
    order: Literal["random", "time"] = "random"
    """`random`: each flow is drawn from the node's rows with replacement; `time`: each row once,
    in order of time."""
    attack_share: Share | None = None
    """Share of attack flows. Order `random` samples at this rate; `time` drops surplus rows at
    random. Defaults to the share in the data."""
    transform: Literal["none", "log1p"] = "none"
    """Transform of the numeric columns before scaling; `log1p` keeps the sign."""
    symbolic: Literal["drop", "one_hot"] = "drop"
    """Drop categorical columns, or one-hot encode them."""
    warmup_share: PositiveShare = 0.5
    """Share of benign rows held out to fit the scaler, detector and threshold when there is no
    separate warm-up file. Order `time` takes the first rows."""


class NslKddTraffic(ReplayTraffic):
    """Replay of NSL-KDD (Tavallaee et al. 2009)."""

    kind: Literal["nsl_kdd"] = "nsl_kdd"
    file: Literal["KDDTest+.txt", "KDDTrain+_20Percent.txt"] = "KDDTest+.txt"
    """File to replay."""
    warmup_file: Literal["KDDTest+.txt", "KDDTrain+_20Percent.txt"] = "KDDTrain+_20Percent.txt"
    """File whose benign rows are used to fit the scaler, detector and threshold."""
    split_column: Literal["service", "protocol_type", "flag"] = "service"
    """Column that assigns rows to nodes with `split=column`."""


class SmtpTraffic(ReplayTraffic):
    """Replay of the smtp set of ADBench (Han et al. 2022), from KDD Cup 1999."""

    kind: Literal["smtp"] = "smtp"

    @model_validator(mode="after")
    def _check_split(self) -> SmtpTraffic:
        if self.split == "column":
            raise ValueError("traffic=smtp has no id column: choose another traffic.split")
        return self


NabFile = Literal[
    "ec2_network_in_257a54",
    "ec2_network_in_5abac7",
    "elb_request_count_8c0756",
    "iio_us-east-1_i-a2eb1cd9_NetworkIn",
    "ec2_request_latency_system_failure",
]


class NabTraffic(Frozen):
    """Telemetry of the Numenta Anomaly Benchmark (Ahmad et al. 2017): a univariate stream per node."""

    kind: Literal["nab"] = "nab"
    path: str | None = None
    """Data file or folder. Built-in data sets default to their folder in QUORUMLAB_DATA."""
    files: tuple[NabFile, ...] = Field(("ec2_network_in_257a54",), min_length=1)
    """Streams, assigned to nodes round-robin. Each row is one flow, replayed in time order."""
    lags: int = Field(1, ge=1, le=256)
    """Features of a flow: the value and the `lags - 1` before it."""
    warmup_share: PositiveShare = 0.15
    """Initial share of rows (at most 750 rows) used to fit the scaler, detector and threshold. This
    is NAB's probationary period."""


TABLES_FOLDER = "QUORUMLAB_TABLES"
"""Environment variable for the directory where processes share parsed tables."""
DEFAULT_BENIGN = ("0", "false", "normal", "normal.", "benign", "background")
Missing = Literal["drop", "zero", "refuse"]


class TableColumns(Frozen):
    """Roles of a table's columns."""

    label: str | None = None
    """Label column. Detected by default."""
    benign: Texts | None = Field(None, min_length=1)
    """Benign labels; * is a wildcard. Every other label is an attack family. Case and surrounding
    spaces are ignored. Defaults to the known data set's labels, or 0, false, normal, benign and
    background."""
    numeric: Texts | None = None
    """Numeric feature columns. Defaults to all except row numbers, times, identifiers, addresses
    and ports."""
    symbolic: Texts = ()
    """Categorical columns."""
    ignore: Texts = ()
    """Columns to ignore."""
    node: str | None = None
    """Id column that assigns rows to nodes with `split=column`."""
    time: str | None = None
    """Time column to sort by. Defaults to the row order."""
    bytes_transferred: str | None = None
    """Column with a flow's size in bytes, stored in its ledger entry."""
    protocol: str | None = None
    """Column with a flow's protocol (name or IANA number), stored in its ledger entry."""


class TableTraffic(ReplayTraffic):
    """Replay of any labelled table: text, Parquet, JSON lines or npz, a file or a folder."""

    kind: Literal["table"] = "table"
    transform: Literal["none", "log1p"] = "log1p"
    """Transform of the numeric columns before scaling; `log1p` keeps the sign."""
    columns: TableColumns = TableColumns()
    """Column roles; npz files have `X` (columns x0, x1, ...) and `y` (column y)."""
    missing: Missing | None = None
    """Handling of missing and infinite values: `drop` the row, replace with `zero`, or `refuse` the
    file. Defaults to the known data set's setting, or `drop`."""
    max_mb: int = Field(1_000, ge=1)
    """Maximum megabytes of text to use. Larger files are subsampled to every n-th row."""
    catalogue: str | None = None
    """YAML catalogue of your own data sets, which are recognised by their columns."""
    warmup_path: str | None = None
    """Separate file whose benign rows are used to fit the scaler, detector and threshold."""

    @model_validator(mode="after")
    def _check_split(self) -> TableTraffic:
        if self.split == "column" and self.columns.node is None:
            raise ValueError(
                "split=column needs traffic.columns.node, the column that identifies the node"
            )
        return self


TrafficConfig = SerializeAsAny[
    Annotated[
        SyntheticTraffic
        | GaussianTraffic
        | NslKddTraffic
        | SmtpTraffic
        | NabTraffic
        | TableTraffic,
        Discriminator("kind"),
        or_plugin("traffic"),
    ]
]
