"""Refuse, before the runs, a `within` that does not fit the table of a trial run.

Only a model that runs in one call is tried, since a few steps need not fill a table. If the trial fails,
takes too long or gives no rows, the check of the first runs refuses the setting.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any

from pydantic import TypeAdapter, ValidationError

from quorumlab.sim_core.errors import ModelFailed
from quorumlab.sim_core.settings.within import SECTION, Within
from quorumlab.sim_core.system.log import BothLoggers
from quorumlab.sim_core.user_models.binding.trials.first_steps import with_factors
from quorumlab.sim_core.user_models.binding.trials.memory import Trials
from quorumlab.sim_core.user_models.binding.trials.reporters import short_run_tables
from quorumlab.sim_core.user_models.process.loaded_model import LoadedModel
from quorumlab.sim_core.user_models.process.request import binding_of
from quorumlab.sim_core.user_models.settings.external import ExternalSettings

LOG = BothLoggers("quorumlab.experiment")


def expect_identified_rows(
    settings: ExternalSettings, loaded: LoadedModel, values: Mapping[str, Any], trials: Trials
) -> None:
    """Check the setting `within` among composed values. One trial serves all points.

    Raises:
        ConfigurationError: a column does not exist, or the columns do not identify the rows.
    """
    if values.get(SECTION) and not binding_of(settings).is_stepwise:
        check = partial(_check, settings, loaded, values)
        trials.once(f"{SECTION} {settings.frozen} {settings.program}", check)


def _check(settings: ExternalSettings, loaded: LoadedModel, values: Mapping[str, Any]) -> None:
    # Imported here, because workers need no database, and PyArrow is slow to import.
    from quorumlab.sim_core.runs.records.arrow import table_of
    from quorumlab.sim_core.runs.records.row_keys import key_columns, own_columns, row_keys
    from quorumlab.sim_core.user_models.reuse.code_hash import has_tried_reporters

    try:
        within = TypeAdapter(Within).validate_python(values[SECTION])
    except ValidationError:  # the validation of all settings names the fault
        return
    if has_tried_reporters(loaded.checkout.version, settings):  # stored runs show the table
        return
    tried = settings.model_copy(update={"parameters": with_factors(settings.parameters, values)})
    try:
        encoded = short_run_tables(tried, loaded, SECTION)
    except ModelFailed as error:
        LOG.info("%s is not checked ahead: %s", SECTION, error)  # the runs say why they fail
        return
    if encoded:
        tables = {name: own_columns(table_of(each["columns"], 0)) for name, each in encoded.items()}
        columns = {name: table.column_names for name, table in tables.items()}
        keys = key_columns(within, columns, tables.__getitem__)
        row_keys(tables[keys.table], keys)
