"""Take a model's first steps, to see how large its tables will be."""

from __future__ import annotations

import time

from ..calling.stepping import Driver
from ..messages import Response
from ..reading.collections_log import notes_of
from ..reading.collectors import collectors_of
from ..reading.kept_tables import keep

MOST_STEPS, ENOUGH_SECONDS = 5, 0.1


def sample_tables(driver: Driver, horizon: int) -> Response:
    """Return the tables of the first steps with all their collections, and the number of these steps."""
    driver.every, end = 1, time.monotonic() + ENOUGH_SECONDS
    while driver.running and driver.length < min(horizon, MOST_STEPS):
        driver.step()
        if time.monotonic() > end:
            break
    collectors = collectors_of(driver.model).values()
    n_collected = max((len(notes_of(each)["steps"]) for each in collectors), default=driver.length)
    keep(driver.report, driver.tables())
    return {"records": driver.report.records, "length": driver.length, "collections": n_collected}
