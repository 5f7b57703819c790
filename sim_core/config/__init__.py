"""Settings for planning, executing, storing and reporting runs. They never affect results."""

from quorumlab.sim_core.config.experiment import AdaptationConfig as AdaptationConfig
from quorumlab.sim_core.config.experiment import AlertsConfig as AlertsConfig
from quorumlab.sim_core.config.experiment import ExecutorConfig as ExecutorConfig
from quorumlab.sim_core.config.experiment import ExperimentConfig as ExperimentConfig
from quorumlab.sim_core.config.experiment import LoggingConfig as LoggingConfig
from quorumlab.sim_core.config.experiment import MonitoringConfig as MonitoringConfig
from quorumlab.sim_core.config.experiment import OutputConfig as OutputConfig
from quorumlab.sim_core.config.experiment import ProfileKind as ProfileKind
from quorumlab.sim_core.config.experiment import TrackingConfig as TrackingConfig
from quorumlab.sim_core.config.ledger import LedgerConfig as LedgerConfig
from quorumlab.sim_core.config.ledger import PostgresLedger as PostgresLedger
from quorumlab.sim_core.config.ledger import SqliteLedger as SqliteLedger
