"""The installed Prefect can compute our cron schedules. If it cannot, its server only logs that."""

import asyncio
from datetime import UTC, datetime

from prefect.server.schemas.schedules import CronSchedule


def test_cron_schedule_gives_the_next_nights():
    schedule = CronSchedule(cron="0 2 * * *", timezone="UTC")
    dates = asyncio.run(schedule.get_dates(n=2, start=datetime(2027, 1, 1, 12, tzinfo=UTC)))
    assert dates == [datetime(2027, 1, day, 2, tzinfo=UTC) for day in (2, 3)]
