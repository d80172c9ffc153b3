"""Lengths of time, as authors write them."""

from __future__ import annotations

from datetime import timedelta
from typing import TypeAlias

from .errors import BadTime
from .values.jsontext import code

Duration: TypeAlias = float | timedelta  # in seconds, if it is a number


def seconds(duration: Duration) -> float:
    """Return a duration in seconds."""
    return duration.total_seconds() if isinstance(duration, timedelta) else duration


def milliseconds(duration: Duration) -> int:
    """Return a duration in milliseconds. Raises TypeError if it is none, or BadTime."""
    try:
        return round(seconds(duration) * 1000)
    except TypeError:
        raise TypeError(f"expected seconds or a timedelta, not {code(duration)}") from None
    except ValueError, OverflowError:
        raise BadTime(f"expected a finite number of seconds, not {code(duration)}") from None
