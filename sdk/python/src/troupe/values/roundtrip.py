"""Checks that a value reads back as it was written, by trying it.

Most hints know that from the type alone. A trial is for those that run an author's code when they
read, and for unions whose choices look alike in JSON.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields, is_dataclass, replace
from datetime import datetime, time
from functools import cached_property
from typing import Any

from .jsontext import code, read, write
from .records import Hint, Lossy, Misfit
from .scalars import zone_of


def _attributes(value: Any) -> dict[str, Any]:
    """Return what an instance of a dataclass or a model holds, without caches."""
    kind: type[Any] = value.__class__
    held: dict[str, Any] = dict(getattr(value, "__dict__", {}))
    if is_dataclass(kind):
        held |= {f.name: getattr(value, f.name) for f in fields(kind) if hasattr(value, f.name)}
    for more in ("__pydantic_extra__", "__pydantic_private__"):
        held |= getattr(value, more, None) or {}
    return {
        name: item
        for name, item in held.items()
        if name != "__orig_class__" and not isinstance(getattr(kind, name, None), cached_property)
    }


def same(before: Any, after: Any) -> bool:
    """Tell whether two values are equal, with the same types and time zones throughout."""
    kind: type[Any] = before.__class__
    if kind is not after.__class__:
        return kind is int and type(after) is float and before == after  # pydantic's `x: float = 0`
    if issubclass(kind, (list, tuple)):
        return len(before) == len(after) and all(map(same, before, after))
    if issubclass(kind, (dict, set, frozenset)):
        keys = {key: key for key in after}
        if len(before) != len(after) or not all(k in keys and same(k, keys[k]) for k in before):
            return False
        return not issubclass(kind, dict) or all(same(before[k], after[k]) for k in before)
    if issubclass(kind, (datetime, time)):
        if issubclass(kind, datetime) and zone_of(before) != zone_of(after):
            return False
        return bool(before.isoformat() == after.isoformat())
    if is_dataclass(kind) or hasattr(kind, "__pydantic_fields_set__"):
        return same(_attributes(before), _attributes(after))
    return bool(before == after)


def _difference(before: Any, after: Any) -> str:
    """Return what has changed: the attribute, if both values are objects of one class."""
    if before.__class__ is after.__class__ and not isinstance(before, datetime):
        old, new = _attributes(before), _attributes(after)
        for name in old.keys() & new.keys():
            if not same(old[name], new[name]):
                return f"{name} = {_difference(old[name], new[name])}"
    return f"{code(before)} would come back as {code(after)}"


def try_round_trip(reader: Callable[[Any], Any], value: Any, fix: str) -> None:
    """Raise Lossy unless the value reads back the same. ``fix`` ends the message."""
    try:
        again = reader(read(write(value)))
    except Misfit as misfit:
        raise Lossy(f"{code(value)} could not be read back: {misfit}") from None
    if not same(value, again):
        raise Lossy(f"{_difference(value, again)}; {fix}")


def with_trial(hint: Hint, fix: str) -> Hint:
    """Return a hint that also tries the round trip of each value."""

    def fits(value: Any) -> bool:
        if not hint.fits(value):
            return False
        try_round_trip(hint.read, value, fix)
        return True

    return replace(hint, fits=fits, writes=None)
