"""The checks of a value that is saved, as a field of a state or as an entry of a collection."""

from __future__ import annotations

from typing import Any

from .jsontext import code, write
from .records import Hint, Lossy, Violation
from .roundtrip import same
from .untyped import TOO_DEEP


def write_checked(title: str, hint: Hint, value: Any, tolerated: str | None = None) -> str:
    """Return a value as JSON. Raises TypeError, whose message begins with ``title``.

    A value whose JSON is ``tolerated`` may break a constraint.
    """
    try:
        if hint.fits(value):
            return write(value)
    except Violation as why:
        if tolerated == write(value):
            return write(value)
        raise TypeError(f"{title}: {why}") from None
    except RecursionError:
        raise TypeError(f"{title}: {TOO_DEEP}") from None
    except (TypeError, ValueError) as why:
        raise TypeError(f"{title}: {why}") from None
    path, wrong, wanted = hint.locate(value)
    raise TypeError(f"{title}{path} = {code(wrong)} is not of type {wanted.code}")


def check_same(title: str, value: Any, again: Any) -> None:
    """Raise Lossy if a value differs from what was read back."""
    if not same(value, again):
        raise Lossy(f"{title} = {code(value)} would come back as {code(again)}")
