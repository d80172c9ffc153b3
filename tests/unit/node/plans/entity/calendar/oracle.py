"""Prints consecutive firings around the transitions of every zone, as ZONE|CRON|SECONDS...

TEST_YEARS selects other years: TEST_YEARS="$(seq 1973 2050)" build/release/tests/test_calendar
"""

import os
from bisect import bisect_left
from collections.abc import Iterator
from datetime import datetime, timedelta
from itertools import product
from zoneinfo import ZoneInfo, available_timezones, reset_tzpath

WEEK = 7 * 86400
# Samoa skipped a day in 2011. Only the footer's rule covers 2100.
YEARS = [int(year) for year in os.environ.get("TEST_YEARS", "2011 2028 2100").split()]
SCHEDULES = {
    "15,45 0-3,23 * * *": ([15, 45], [0, 1, 2, 3, 23]),
    "0 0,2,3 * * *": ([0], [0, 2, 3]),
    "20 * * * *": ([20], list(range(24))),
}


def transition(zone: ZoneInfo, start: int, end: int) -> int:
    """Return the first second after `start` that has another offset."""
    before = offset(zone, start)
    return start + bisect_left(range(start, end), True, key=lambda s: offset(zone, s) != before)


def offset(zone: ZoneInfo, second: int) -> timedelta | None:
    return datetime.fromtimestamp(second, zone).utcoffset()


def moments(zone: ZoneInfo, year: int) -> list[int]:
    """Return the year's transitions, or its start if it has none."""
    start = int(datetime(year, 1, 1, tzinfo=ZoneInfo("UTC")).timestamp())
    return [
        transition(zone, s, s + WEEK)
        for s in range(start, start + 53 * WEEK, WEEK)
        if offset(zone, s) != offset(zone, s + WEEK)
    ] or [start]


def firings(zone: ZoneInfo, moment: int, minutes: list[int], hours: list[int]) -> Iterator[int]:
    """Yield the firings of the three local days around a moment."""
    today = datetime.fromtimestamp(moment - 1, zone).date()
    days = [today + timedelta(days=n) for n in (-1, 0, 1)]
    for day, hour, minute in product(days, hours, minutes):
        local = datetime(day.year, day.month, day.day, hour, minute, tzinfo=zone)
        first, second = int(local.timestamp()), int(local.replace(fold=1).timestamp())
        is_skipped = second < first
        if len(hours) < 24:
            yield transition(zone, second, first) if is_skipped else first
        elif not is_skipped:
            yield from (first, second)


def main() -> None:
    reset_tzpath(["/usr/share/zoneinfo"])
    for name, year in product(sorted(available_timezones() - {"localtime"}), YEARS):
        zone = ZoneInfo(name)
        for moment, (cron, fields) in product(moments(zone, year), SCHEDULES.items()):
            seconds = sorted(set(firings(zone, moment, *fields)))
            print(name, cron, " ".join(map(str, seconds)), sep="|")


main()
