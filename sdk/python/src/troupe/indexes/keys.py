"""Converts groups and order values for the node, for both rows and queries."""

from __future__ import annotations

import math
import re
import sys
from datetime import UTC, date, datetime, time, timedelta
from enum import Enum
from uuid import UUID

from ..errors import BadValue
from ..values.jsontext import code

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MILLISECOND = timedelta(milliseconds=1)
_SURROGATE = re.compile(r"[\ud800-\udfff]")


def repaired_text(text: str) -> str:
    """Replace each half of a surrogate pair with U+FFFD."""
    return text if text.isascii() else _SURROGATE.sub("\ufffd", text)


def _plain(value: object) -> object:
    if isinstance(value, Enum):
        value = value.value
    if isinstance(value, str):
        return repaired_text(value)
    return str(value) if isinstance(value, UUID) else value


def group_text(value: object, name: str) -> str:
    """Return the text of a group, or "" for none. Raises BadValue, which begins with ``name``."""
    value = _plain(value)
    if value is None or isinstance(value, str):
        return value or ""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int) or (isinstance(value, float) and value.is_integer()):
        return str(int(value))
    raise BadValue(f"{name} is {code(value)}, but a group must be a str, a bool or an int")


def order_value(value: object, name: str) -> str | float | dict[str, str] | None:
    """Return an order value as JSON has it. Raises BadValue, which begins with ``name``."""
    value = _plain(value)
    if value is None or isinstance(value, (str, int)):
        return value
    if isinstance(value, float) and not math.isnan(value):
        return max(-sys.float_info.max, min(value, sys.float_info.max))
    if isinstance(value, date):
        moment = value if isinstance(value, datetime) else datetime.combine(value, time())
        if moment.utcoffset() is None:  # the local zone can differ between machines
            moment = moment.replace(tzinfo=UTC)
        milliseconds, rest = divmod(moment - _EPOCH, _MILLISECOND)
        return {"$date": moment.isoformat()} if rest else milliseconds
    raise BadValue(
        f"{name} is {code(value)}, but an order value must be None, a bool, a str, a date, "
        "a datetime, an int or a float"
    )
