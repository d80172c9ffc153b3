"""Finds time zones, also by former names such as Asia/Calcutta, which browsers still report.

Debian 13 has no files of those names, but lists them as links in ``tzdata.zi``.
"""

from __future__ import annotations

import zoneinfo
from functools import cache
from pathlib import Path


def zone_named(name: str) -> zoneinfo.ZoneInfo:
    """Return the zone of an IANA name. Raises as ``ZoneInfo`` does."""
    try:
        return zoneinfo.ZoneInfo(name)
    except zoneinfo.ZoneInfoNotFoundError:
        return zoneinfo.ZoneInfo(_links(zoneinfo.TZPATH)[name])


@cache
def _links(folders: tuple[str, ...]) -> dict[str, str]:
    """Return the current names by their links."""
    files = (Path(folder, "tzdata.zi") for folder in reversed(folders))
    lines = (
        line for file in files if file.is_file() for line in file.read_text("utf-8").splitlines()
    )
    return {link: target for _, target, link in (x.split() for x in lines if x.startswith("L "))}
