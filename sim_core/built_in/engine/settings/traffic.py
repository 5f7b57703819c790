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
    """The family of the attack."""
    start: int = Field(ge=0)
    """The first step of the campaign, counted from the start of the run."""
    duration: int = Field(ge=1)
    """The length of the campaign in steps."""
    node_share: PositiveShare = 1.0
    """The share of the nodes that are attacked, with `spread=static`."""
    flow_share: PositiveShare = 0.2
    """The share of an attacked node's flows that belong to the attack."""
    intensity: Positive = 1.0
    """The factor by which the campaign multiplies the family's shift of the features."""
    spread: Literal["static", "worm"] = "static"
    """With `static`, the campaign attacks a fixed set of nodes. With `worm`, infected nodes infect
    their neighbours."""
    first_infected: int = Field(1, ge=1)
    """The number of nodes that are infected at the start, with `spread=worm`."""
    transmission: Share = 0.05
    """The probability that an infectious node infects a neighbour in a step, with `spread=worm`."""
    infectious_steps: int | None = Field(None, ge=1)
    """The number of steps for which a node stays infectious, with `spread=worm`. The default is the
    rest of the campaign."""


class CampaignTraffic(Frozen):
    """Common settings of sources with an attack schedule."""

    warmup_flows: int = Field(256, ge=8, le=100_000)
    """The number of benign flows to which each node fits its detector and threshold before step
    0."""
    campaigns: tuple[Campaign, ...] = Field((), max_length=64)
    """The schedule of attacks, as a list of campaigns."""
    drift: float = Field(0.0, ge=0)
    """How far every feature of a node's traffic drifts up or down in 1,000 steps, in standard
    deviations."""
    day_amplitude: float = Field(0.0, ge=0)
    """How far the volume features rise and fall over a day, in standard deviations."""
    day_steps: Added[int] = Field(1_440, ge=2)
    """The length of a day in steps."""


class SyntheticTraffic(CampaignTraffic):
    """Benign flows from service profiles, attacks from a schedule of campaigns."""

    kind: Literal["synthetic"] = "synthetic"
    mixture_alpha: Positive = 1.0
    """The concentration of the Dirichlet distribution from which each node draws its mix of
    services. Smaller values make the nodes differ more."""


class GaussianTraffic(CampaignTraffic):
    """Standard normal benign flows; attacks shift every feature. For controls and checks against theory."""

    kind: Literal["gaussian"] = "gaussian"
    features: int = Field(1, ge=1, le=256)
    """The number of features of a flow. A campaign shifts each feature by `intensity` standard
    deviations."""


class ReplayTraffic(Frozen):
    """Common settings of sources that replay recorded flows."""

    path: str | None = None
    """The file or folder with the data. For a built-in data set, the default is its folder in
    QUORUMLAB_DATA."""
    split: Literal["iid", "dirichlet", "column", "time"] = "iid"
    """Which rows a node gets. With `iid`, every node gets all rows. With `dirichlet`, each node
    gets its own mix of labels. With `column`, an id column decides, and with `time`, the nodes get
    consecutive slices."""
    split_alpha: Positive = 1.0
    """The concentration of the `dirichlet` split. Smaller values make the nodes' labels differ
    more."""
    order: Literal["random", "time"] = "random"
    """With `random`, a node draws each flow from its rows, with replacement. With `time`, it
    replays each row once, in order of time."""
    attack_share: Share | None = None
    """The share of the flows that are attacks. With `order=random`, the nodes draw attacks at this
    rate. With `order=time`, quorumlab drops surplus rows at random. The default is the share in the
    data."""
    transform: Literal["none", "log1p"] = "none"
    """The transform that quorumlab applies to the numeric columns before it scales them. `log1p`
    keeps the sign of a value."""
    symbolic: Literal["drop", "one_hot"] = "drop"
    """Whether quorumlab drops the categorical columns, or gives them a one-hot encoding."""
    warmup_share: PositiveShare = 0.5
    """The share of the benign rows that quorumlab holds out to fit the scaler, detector and
    threshold, if there is no separate warm-up file. With `order=time`, it takes the first rows."""


class NslKddTraffic(ReplayTraffic):
    """Replay of NSL-KDD (Tavallaee et al. 2009)."""

    kind: Literal["nsl_kdd"] = "nsl_kdd"
    file: Literal["KDDTest+.txt", "KDDTrain+_20Percent.txt"] = "KDDTest+.txt"
    """The file to replay."""
    warmup_file: Literal["KDDTest+.txt", "KDDTrain+_20Percent.txt"] = "KDDTrain+_20Percent.txt"
    """The file to whose benign rows quorumlab fits the scaler, detector and threshold."""
    split_column: Literal["service", "protocol_type", "flag"] = "service"
    """The column that assigns rows to nodes with `split=column`."""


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
    """The file or folder with the data. For a built-in data set, the default is its folder in
    QUORUMLAB_DATA."""
    files: tuple[NabFile, ...] = Field(("ec2_network_in_257a54",), min_length=1)
    """The streams, which the nodes get in turn. Each row is one flow, and a node replays the rows
    in order of time."""
    lags: int = Field(1, ge=1, le=256)
    """The number of features of a flow. They are the stream's value and the `lags - 1` values
    before it."""
    warmup_share: PositiveShare = 0.15
    """The share of a stream's first rows, at most 750 rows, to which quorumlab fits the scaler,
    detector and threshold. This is NAB's probationary period."""


TABLES_FOLDER = "QUORUMLAB_TABLES"
"""Environment variable for the directory where processes share parsed tables."""
DEFAULT_BENIGN = ("0", "false", "normal", "normal.", "benign", "background")
Missing = Literal["drop", "zero", "refuse"]


class TableColumns(Frozen):
    """Roles of a table's columns."""

    label: str | None = None
    """The column with the labels. By default, quorumlab detects it."""
    benign: Texts | None = Field(None, min_length=1)
    """The labels of benign rows, with * as a wildcard. Every other label is an attack family. Case
    and surrounding spaces do not matter. The default is the benign labels of a known data set, or
    else 0, false, normal, benign and background."""
    numeric: Texts | None = None
    """The numeric columns that become features. By default, quorumlab takes all except row numbers,
    times, identifiers, addresses and ports."""
    symbolic: Texts = ()
    """The columns that hold categories."""
    ignore: Texts = ()
    """The columns that quorumlab leaves out."""
    node: str | None = None
    """The id column that assigns rows to nodes with `split=column`."""
    time: str | None = None
    """The column with the times by which quorumlab sorts the rows. By default, the rows keep their
    order."""
    bytes_transferred: str | None = None
    """The column with a flow's size in bytes, which the flow's ledger entry stores."""
    protocol: str | None = None
    """The column with a flow's protocol, as a name or an IANA number, which the flow's ledger entry
    stores."""


class TableTraffic(ReplayTraffic):
    """Replay of any labelled table: text, Parquet, JSON lines or npz, a file or a folder."""

    kind: Literal["table"] = "table"
    transform: Literal["none", "log1p"] = "log1p"
    """The transform that quorumlab applies to the numeric columns before it scales them. `log1p`
    keeps the sign of a value."""
    columns: TableColumns = TableColumns()
    """Column roles; npz files have `X` (columns x0, x1, ...) and `y` (column y)."""
    missing: Missing | None = None
    """What quorumlab does with a missing or infinite value: `drop` the row, replace the value with
    `zero`, or `refuse` the file. The default is the setting of a known data set, or else `drop`."""
    max_mb: int = Field(1_000, ge=1)
    """How many megabytes of text quorumlab uses at most. Of a larger file, it takes every n-th
    row."""
    catalogue: str | None = None
    """A YAML catalogue of your own data sets, which quorumlab then recognises by their columns."""
    warmup_path: str | None = None
    """A separate file to whose benign rows quorumlab fits the scaler, detector and threshold."""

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
