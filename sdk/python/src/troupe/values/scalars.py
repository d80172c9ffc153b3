"""Text forms of dates, times, durations, decimals, UUIDs and bytes.

Each ``read_`` function raises ValueError or ArithmeticError for a text that is not of its form.
"""

from __future__ import annotations

import re
from base64 import b64decode, b64encode
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import TypeVar
from zoneinfo import ZoneInfo

T = TypeVar("T", date, datetime, time)

EXPONENT_MAX = 999_999  # of decimals, as in Python's default context
_PLAIN_EXPONENT_MAX = 30  # up to here, decimals are written without an exponent


# ---- dates and times ----


def zone_of(moment: datetime) -> str | None:
    """Return the name of the time zone, such as Europe/Berlin, if it has one."""
    return moment.tzinfo.key if isinstance(moment.tzinfo, ZoneInfo) else None


def write_datetime(moment: datetime) -> str:
    """Return ISO 8601, with the name of the time zone as in RFC 9557."""
    zone = zone_of(moment)
    return moment.isoformat() if zone is None else f"{moment.isoformat()}[{zone}]"


def read_iso(kind: type[T], text: str) -> T:
    """Read a date or time in ISO 8601. RFC 3339 allows a lowercase z, which Python refuses."""
    return kind.fromisoformat(text[:-1] + "Z" if text.endswith("z") else text)


def read_datetime(kind: type[datetime], stored: bool, text: str) -> datetime:
    """Read what ``write_datetime`` writes.

    An offset that the zone does not have then is an error. In a ``stored`` text it means that the
    zone's rules have changed, and the time on the clock counts.
    """
    if text[-1:] != "]":
        return read_iso(kind, text)
    plain, _, name = text[:-1].partition("[")
    try:
        zone = ZoneInfo(name.removeprefix("!"))
    except KeyError, OSError, ImportError:
        raise ValueError(f"unknown time zone {name}") from None
    moment = read_iso(kind, plain)
    if plain[-1] in "Zz":  # RFC 9557: only the instant is known
        return moment.astimezone(zone)
    first, second = (moment.replace(tzinfo=zone, fold=fold) for fold in (0, 1))
    if not stored and moment.utcoffset() not in (None, first.utcoffset(), second.utcoffset()):
        raise ValueError(f"{name} does not have that offset")
    return second if first.utcoffset() != moment.utcoffset() == second.utcoffset() else first


# ---- durations ----

_AMOUNT = r"([+-]?\d{1,20}(?:[.,]\d{1,20})?)"
_DURATION = re.compile(
    rf"([+-]?)P(?=.)(?:{_AMOUNT}W)?(?:{_AMOUNT}D)?"
    rf"(?:T(?=.)(?:{_AMOUNT}H)?(?:{_AMOUNT}M)?(?:{_AMOUNT}S)?)?",
    re.ASCII | re.IGNORECASE,
)
_UNIT_SECONDS = (7 * 86400, 86400, 3600, 60, 1)


def write_duration(duration: timedelta) -> str:
    """Return ISO 8601, without months and years: P1DT2H3M4.5S."""
    sign, length = ("-", -duration) if duration.days < 0 else ("", duration)
    minutes, whole = divmod(length.seconds, 60)
    hours, minutes = divmod(minutes, 60)
    seconds = f"{whole}.{length.microseconds:06}".rstrip("0").removesuffix(".")
    parts = ((str(hours), "H"), (str(minutes), "M"), (seconds, "S"))
    clock = "".join(amount + unit for amount, unit in parts if amount != "0")
    if length.days == 0:
        return f"{sign}PT{clock or '0S'}"
    return f"{sign}P{length.days}D{'T' if clock else ''}{clock}"


def read_duration(text: str) -> timedelta:
    """Read ISO 8601. Months and years have no fixed length, and are refused."""
    found = _DURATION.fullmatch(text)
    if found is None:
        raise ValueError(text)
    sign, *amounts = found.groups()
    microseconds = 0
    for amount, unit in zip(amounts, _UNIT_SECONDS, strict=True):
        if amount is not None:
            whole, _, fraction = amount.replace(",", ".").partition(".")
            microseconds += int(whole + fraction) * unit * 10**6 // 10 ** len(fraction)
    return timedelta(microseconds=-microseconds if sign == "-" else microseconds)


# ---- decimals and bytes ----

_DECIMAL = re.compile(r"[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?", re.ASCII)
_URL_SAFE = str.maketrans("-_", "+/", "\r\n=")


def write_decimal(number: Decimal) -> str:
    """Return all digits, with trailing zeros: 12.50."""
    return f"{number:f}" if abs(number.adjusted()) <= _PLAIN_EXPONENT_MAX else str(number)


def read_decimal(text: str) -> Decimal:
    """Read a finite decimal number."""
    if not _DECIMAL.fullmatch(text) or abs((number := Decimal(text)).adjusted()) > EXPONENT_MAX:
        raise ValueError(text)
    return number


def write_bytes(data: bytes) -> str:
    """Return base64."""
    return b64encode(data).decode()


def read_bytes(text: str) -> bytes:
    """Read base64, also with line breaks, without padding, or in the alphabet for URLs."""
    if "=" in text.rstrip("\r\n="):
        raise ValueError(text)
    plain = text.translate(_URL_SAFE)
    return b64decode(plain + "=" * (-len(plain) % 4), validate=True)
