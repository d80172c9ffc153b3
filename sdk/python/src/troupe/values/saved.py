"""Checks and writes values: fields of a state, entries of a collection, replies and events."""

from __future__ import annotations

from typing import Any

from .conversions import UNFIT, Use, prepare
from .jsontext import code, write, write_public
from .records import Hint, Lossy, Violation
from .roundtrip import same
from .untyped import unwritable


def write_checked(
    title: str, hint: Hint, value: Any, use: Use, *, tolerated: str | None = None, place: str = ""
) -> str:
    """Return a value as JSON. Raises TypeError, whose message begins with ``title``.

    A value whose JSON is ``tolerated`` may break a constraint. ``place`` replaces the title in a warning.
    """
    try:
        if (prepared := prepare(hint, value, use, place or title)) is not UNFIT:
            return write(prepared)
    except Violation as why:
        if tolerated == write(value):
            return write(value)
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
