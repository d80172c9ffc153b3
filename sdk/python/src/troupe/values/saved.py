"""Checks and writes values: fields of a state, entries of a collection, replies and events."""

from __future__ import annotations

from typing import Any

from .conversions import UNFIT, Use, prepare
from .jsontext import TAG_PREFIX, code, write, write_public
from .records import Hint, Lossy, Violation
from .roundtrip import same
from .tags import with_tags
from .untyped import check_depth, unwritable


def write_stored(hint: Hint, value: Any) -> str | None:
    """Return a value as JSON that reads back the same, or None if it is not of the type.

    Raises TypeError, ValueError or RecursionError.
    """
    if hint.keeps(value):
        text = write(value)
        if TAG_PREFIX not in text:
            return text
    elif (value := prepare(hint, value, Use.STORED, "")) is UNFIT:
        return None
    text = write(with_tags(hint, value))
    check_depth(text)
    return text


def write_checked(title: str, hint: Hint, value: Any, tolerated: str | None = None) -> str:
    """Return a stored value as JSON. Raises TypeError, whose message begins with ``title``.

    A value whose JSON is ``tolerated`` may break a constraint.
    """
    try:
        if (text := write_stored(hint, value)) is not None:
            return text
    except Violation as why:
        if tolerated is not None and tolerated == write(with_tags(hint, value)):
            return tolerated
        raise TypeError(f"{title}: {why}") from None
    except (TypeError, ValueError, RecursionError) as why:
        raise unwritable(title, value, why) from None
    path, wrong, wanted = hint.locate(value)
    raise TypeError(f"{title}{path} = {code(wrong)} is not of type {wanted.code}")


def write_outgoing(title: str, hint: Hint, value: Any) -> str | None:
    """Return a reply or an event as JSON, or None if it is not of the type. Raises TypeError."""
    try:
        return None if prepare(hint, value, Use.PUBLIC, title) is UNFIT else write_public(value)
    except (TypeError, ValueError, RecursionError) as why:
        raise unwritable(title, value, why) from None


def check_same(title: str, value: Any, again: Any) -> None:
    """Raise Lossy if a value differs from what was read back."""
    if not same(value, again):
        raise Lossy(f"{title} = {code(value)} would come back as {code(again)}")
