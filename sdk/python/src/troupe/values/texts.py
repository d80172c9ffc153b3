"""Hints of the types that are texts in JSON. ``scalars`` has their forms."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from functools import partial
from typing import Any
from uuid import UUID

from . import scalars
from .conversions import current
from .jsontext import TEXT_OF, code, quote, show
from .records import Hint, Lossy, Misfit


def _text_hint(
    kind: type[Any],
    name: str,
    format: str,
    parse: Callable[[str], Any],
    check: Callable[[Any], None] | None = None,
) -> Hint:
    """Return the hint of a class. ``check`` raises Lossy for a value that its text cannot hold."""
    text_of = next(TEXT_OF[base] for base in kind.__mro__ if base in TEXT_OF)

    def fits(value: Any) -> bool:
        if type(value) is not kind:
            return False
        if check is not None:
            check(value)
        return True

    def read(value: Any) -> Any:
        if type(value) is str:
            try:
                return parse(value)
            except ValueError, ArithmeticError:
                pass
        elif type(value) is kind:  # stored with a tag, before its type was declared
            return value
        raise Misfit(f"{show(value)} is not {name}")

    def writes(value: Any) -> str | None:
        return quote(text_of(value)) if fits(value) else None

    return Hint(name, {"type": "string", "format": format}, fits, read, key=str, writes=writes)


def _check_zone(moment: datetime | time) -> None:
    zone = moment.tzinfo
    if zone is None or (isinstance(moment, datetime) and scalars.zone_of(moment)):
        return
    if isinstance(moment, datetime) and current.conversion and current.conversion.drops_zones:
        return
    if zone.utcoffset(None) is None:  # the offset changes during the year
        fix = 'ZoneInfo("Area/City") in a datetime, or a fixed offset'
        raise Lossy(f"the time zone {code(zone)} would be lost; use {fix}")


def _check_decimal(number: Decimal) -> None:
    if not number.is_finite() or abs(number.adjusted()) > scalars.EXPONENT_MAX:
        raise Lossy(f"{code(number)} is out of range; use None for a missing value")


def moment_of(kind: type[date], open: bool) -> Hint:
    """Return the hint of a date, a datetime, or a subclass. ``open``: the values are stored ones."""
    if issubclass(kind, datetime):
        name = "a time such as 2030-12-24T18:00:00Z or 2030-12-24T18:00:00+01:00[Europe/Berlin]"
        parse = partial(scalars.read_datetime, kind, open)
        return _text_hint(kind, name, "date-time", parse, _check_zone)
    return _text_hint(kind, "a date: 2030-12-24", "date", partial(scalars.read_iso, kind))


def _decimal() -> Hint:
    name = 'a decimal number such as "12.50"'
    hint = _text_hint(Decimal, name, "decimal", scalars.read_decimal, _check_decimal)

    def read(value: Any) -> Any:
        if type(value) is float and float(f"{value:.15g}") != value:
            raise Misfit(f"{show(value)} has too many digits for a JSON number; put it in quotes")
        return hint.read(repr(value) if type(value) in (int, float) else value)

    return replace(hint, read=read, empty=Decimal)


def _bytes() -> Hint:
    hint = _text_hint(bytes, "a base64 string", "byte", scalars.read_bytes)
    return replace(hint, schema={**hint.schema, "contentEncoding": "base64"}, empty=bytes)


def _duration() -> Hint:
    name = "a duration such as P1DT2H30M, without months and years"
    return replace(_text_hint(timedelta, name, "duration", scalars.read_duration), empty=timedelta)


TEXTS: dict[Any, Hint] = {
    Decimal: _decimal(),
    bytes: _bytes(),
    timedelta: _duration(),
    UUID: _text_hint(UUID, "a UUID", "uuid", UUID),
    time: _text_hint(
        time, "a time of day such as 18:00:00", "time", partial(scalars.read_iso, time), _check_zone
    ),
}
