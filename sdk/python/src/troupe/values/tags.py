"""Stores values under ``Any`` exactly, with a tag that says their type: ``{"$py.decimal":"12.50"}``.

A dict whose keys are not all strings, or that looks like a tag, is stored as ``{"$py.dict":[[key,
value]]}``. The tags differ from TypeScript's, because Python has always stored a dict such as
``{"$date":…}`` as it is. A declared type needs no tag, and keeps its form.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import is_dataclass
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from marshal import dumps
from typing import Any
from uuid import UUID

from . import jsontext
from .jsontext import TAG_PREFIX, TEXT_OF, code, read, stand_in, write
from .records import Hint, Lossy, Misfit, Untyped
from .roundtrip import same
from .texts import TEXTS, moment_of

_SCALARS = frozenset((str, int, float, bool, type(None)))
_TEXTS: dict[type[Any], Hint] = {
    **{cls: TEXTS[cls] for cls in (Decimal, UUID, bytes, time, timedelta)},
    **{cls: moment_of(cls, open=True) for cls in (date, datetime)},
}
_PREFIX_BYTES = TAG_PREFIX.encode()


def _tag(cls: type[Any]) -> str:
    return TAG_PREFIX + cls.__name__.lower()


# ---- writing ----


def _looks_tagged(members: dict[Any, Any]) -> bool:
    return len(members) == 1 and all(type(key) is str and key in _READERS for key in members)


def _object(members: dict[Any, Any]) -> Any:
    """Return a dict that reads back as it is. Its values have their tags already."""
    if _looks_tagged(members):
        return {_tag(dict): [list(pair) for pair in members.items()]}
    return members


def _untyped(value: Any) -> Any:
    """Return a value with a tag on each part that JSON does not have. Raises Lossy."""
    cls: type[Any] = value.__class__
    if cls in _SCALARS:
        return value
    if cls is list:
        return list(map(_untyped, value))
    if cls is dict:
        if all(type(key) is str for key in value):
            return _object({key: _untyped(item) for key, item in value.items()})
        return {_tag(dict): [[_untyped(key), _untyped(item)] for key, item in value.items()]}
    if cls is tuple:
        return {_tag(cls): list(map(_untyped, value))}
    if cls in (set, frozenset):
        return {_tag(cls): sorted(map(_untyped, value), key=write)}  # equal sets have equal texts
    if cls in _TEXTS and _TEXTS[cls].fits(value):
        return {_tag(cls): TEXT_OF[cls](value)}
    raise Untyped(f"{code(value)} would come back as a {type(read(write(value))).__name__}")


def _typed(value: Any, again: Any) -> Any:
    """Return a value with tags on the parts that differ from ``again``, which was read without any."""
    cls: type[Any] = value.__class__
    if same(value, again):
        return _untyped(read(write(value)))
    if cls is not again.__class__:
        return _untyped(value)
    if issubclass(cls, (list, tuple)):
        return list(map(_typed, value, again, strict=True))
    if issubclass(cls, (set, frozenset)):
        return sorted(map(_untyped, value), key=write)
    if is_dataclass(cls):
        value, again = stand_in(value), stand_in(again)
    if value.__class__ is not dict or not all(key in again for key in value):
        return _untyped(value)
    return _object({key: _typed(item, again[key]) for key, item in value.items()})


def with_tags(hint: Hint, value: Any) -> Any:
    """Return what to write for a stored value that fits its hint. Raises Lossy."""
    if hint.native:  # all declared parts are plain JSON
        return _untyped(value)
    try:
        tagged = _typed(value, hint.read(read(write(value))))
        again = hint.read(restore(read(write(tagged))))
    except Misfit as misfit:
        raise Untyped(f"{code(value)} could not be read back: {misfit}") from None
    if not same(value, again):
        raise Lossy(f"{code(value)} would come back as {code(again)}")
    return tagged


# ---- reading ----


def _collection(cls: Callable[[Any], Any]) -> Callable[[Any], Any]:
    def read_items(items: Any) -> Any:
        if items.__class__ is not list:
            raise TypeError(items)
        return cls(map(_restore, items))

    return read_items


def _text(hint: Hint) -> Callable[[Any], Any]:
    return lambda text: hint.read(str.__str__(text))


_READERS: dict[str, Callable[[Any], Any]] = {
    **{_tag(cls): _text(hint) for cls, hint in _TEXTS.items()},
    **{_tag(cls): _collection(cls) for cls in (tuple, set, frozenset, dict)},
}


def _restore(value: Any) -> Any:
    if value.__class__ is list:
        return list(map(_restore, value))
    if value.__class__ is not dict:
        return value
    if _looks_tagged(value):
        ((tag, content),) = value.items()
        try:
            return _READERS[tag](content)
        except TypeError, ValueError, Misfit:
            pass  # this module does not write that, so it is data
    return {key: _restore(item) for key, item in value.items()}


def may_have_tags(stored: Any) -> bool:
    """Tell whether a value from ``jsontext.read`` may have tags. Most processes never read one."""
    return jsontext.has_read_tag and _PREFIX_BYTES in dumps(stored)


def restore(stored: Any) -> Any:
    """Return a value from ``jsontext.read`` with what its tags stand for, for ``Hint.read``."""
    return _restore(stored) if jsontext.has_read_tag and may_have_tags(stored) else stored
