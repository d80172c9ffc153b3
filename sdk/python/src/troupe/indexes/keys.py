"""Converts groups and order values for the node, for both rows and queries."""

from __future__ import annotations

from datetime import UTC, date, datetime, time, timedelta
from enum import Enum
from uuid import UUID

from ..errors import BadValue
from ..values.jsontext import code, is_whole

_NUMBER_MAX = 2**53 - 1
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MILLISECOND = timedelta(milliseconds=1)


def _plain(value: object, name: str) -> object:
    if isinstance(value, Enum):
        value = value.value
    if isinstance(value, str) and not is_whole(value):
        raise BadValue(f"{name} has an unpaired surrogate")
    return str(value) if isinstance(value, UUID) else value


def group_text(value: object, name: str) -> str:
    """Return the text of a group, or "" for none. Raises BadValue, which begins with ``name``."""
    value = _plain(value, name)
    if value is None or isinstance(value, str):
        return value or ""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, (int, float)) and abs(value) <= _NUMBER_MAX and value == int(value):
        return str(int(value))
    raise BadValue(
        f"{name} is {code(value)}, but a group must be a str, a bool or an int below 2**53"
    )


def order_value(value: object, name: str) -> str | float | None:
    """Return an order value as JSON has it. Raises BadValue, which begins with ``name``."""
    value = _plain(value, name)
    if value is None or isinstance(value, str):
        return value
    if isinstance(value, (int, float)) and abs(value) <= _NUMBER_MAX:
        return value
    if isinstance(value, date):
        moment = value if isinstance(value, datetime) else datetime.combine(value, time())
        if moment.utcoffset() is None:  # the local zone can differ between machines
            moment = moment.replace(tzinfo=UTC)
        return (moment - _EPOCH) // _MILLISECOND
    raise BadValue(
        f"{name} is {code(value)}, but an order value must be None, a bool, a str, a date, "
        "a datetime, or an int or float between -2**53 and 2**53"
    )
