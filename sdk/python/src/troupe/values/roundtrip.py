"""Checks that a value reads back as it was written, by trying it.

Most hints know that from the type alone. A trial is for those that run an author's code when they
read, and for unions whose choices look alike in JSON.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import fields, is_dataclass, replace
from datetime import datetime, time
from functools import cached_property, partial
from threading import local
from typing import Any

from . import unknown
from .conversions import current
from .jsontext import code, read, write
from .records import Hint, Lossy, Misfit
from .scalars import zone_of


def _attributes(value: Any) -> dict[str, Any]:
    """Return what an instance of a dataclass or a model holds, without caches."""
    kind: type[Any] = value.__class__
    held: dict[str, Any] = dict(getattr(value, "__dict__", {}))
    held.pop(unknown.KEY, None)
    if is_dataclass(kind):
        held = unknown.kept(value) | held
        held |= {f.name: getattr(value, f.name) for f in fields(kind) if hasattr(value, f.name)}
    for more in ("__pydantic_extra__", "__pydantic_private__"):
        held |= getattr(value, more, None) or {}
    return {
        name: item
        for name, item in held.items()
        if name != "__orig_class__" and not isinstance(getattr(kind, name, None), cached_property)
    }


def _is_record(kind: type[Any]) -> bool:
    return is_dataclass(kind) or hasattr(kind, "__pydantic_fields_set__")


def same(before: Any, after: Any) -> bool:
    """Tell whether two values are equal, with the same types and time zones throughout."""
    kind: type[Any] = before.__class__
    conversion = current.conversion
    if conversion and id(before) in conversion.parts:
        return True
    if kind is not after.__class__:
        return kind is int and type(after) is float and before == after  # pydantic's `x: float = 0`
    if kind is deque and before.maxlen != after.maxlen:
        return False
    if issubclass(kind, (list, tuple, deque)):
        return len(before) == len(after) and all(map(same, before, after, strict=True))
    if issubclass(kind, (dict, set, frozenset)):
        keys = {key: key for key in after}
        if len(before) != len(after) or not all(k in keys and same(k, keys[k]) for k in before):
            return False
        return not issubclass(kind, dict) or all(same(before[k], after[k]) for k in before)
    if issubclass(kind, (datetime, time)):
        keeps_zone = issubclass(kind, datetime) and not (conversion and conversion.drops_zones)
        if keeps_zone and zone_of(before) != zone_of(after):
            return False
        return bool(before.isoformat() == after.isoformat())
    if _is_record(kind):
        return same(_attributes(before), _attributes(after))
    return bool(before == after)


def _difference(before: Any, after: Any, path: str = "") -> str:
    """Return where two values differ, and how."""
    if before.__class__ is after.__class__:
        old, new = _parts(before), _parts(after)
        for place in old:
            if place in new and not same(old[place], new[place]):
                return _difference(old[place], new[place], path + place)
    where = f"{path.removeprefix('.')} = " if path else ""
    return f"{where}{code(before)} would come back as {code(after)}"


def _parts(value: Any) -> dict[str, Any]:
    if value.__class__ is dict:
        return {f"[{code(key)}]": item for key, item in value.items()}
    if value.__class__ in (list, tuple):
        return {f"[{i}]": item for i, item in enumerate(value)}
    if not _is_record(value.__class__):  # the attributes of a SecretStr must not be shown
        return {}
    return {f".{name}": item for name, item in _attributes(value).items()}


class _Trial(local):
    is_due = False  # of a value around the one that is checked, which covers this one too


_trial = _Trial()


def fits_by_trial(hint: Hint, reader: Callable[[Any], Any], value: Any, fix: str) -> bool:
    """Tell whether a value fits a hint. Raises Lossy unless ``reader`` then makes the same of it.

    ``fix`` ends the message.
    """
    if _trial.is_due:
        return hint.fits(value)
    _trial.is_due = True
    try:
        if not hint.fits(value):
            return False
    finally:
        _trial.is_due = False
    try:
        again = reader(read(write(value)))
    except (Misfit, AttributeError) as error:  # the latter by pydantic, for a bare BaseModel
        raise Lossy(f"{code(value)} could not be read back: {error}") from None
    if not same(value, again):
        raise Lossy(f"{_difference(value, again)}; {fix}")
    return True


def with_trial(hint: Hint, fix: str) -> Hint:
    """Return a hint that also tries the round trip of each value."""
    fits = partial(fits_by_trial, hint, hint.read, fix=fix)
    return replace(hint, fits=fits, writes=None, validates=True)
