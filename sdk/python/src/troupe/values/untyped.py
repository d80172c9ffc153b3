"""Values without a type hint. Nothing says how to restore them, so they must be plain JSON."""

from __future__ import annotations

from collections.abc import Collection
from math import isinf
from typing import Any

from .jsontext import code, quote, read, write
from .records import Hint, Lossy, Misfit, Untyped

DEPTH_MAX = 100  # of lists and objects in each other; a node closes the connection at 128
_SCALARS = frozenset((str, int, float, bool, type(None)))
_TEXT = frozenset((str,))
TOO_DEEP = f"it is nested more than {DEPTH_MAX} levels deep, or contains itself"


def _is_plain(value: object, depth: int = DEPTH_MAX) -> bool:
    """Return True. Raises Lossy if JSON would change the value."""
    kind = type(value)
    if kind in _SCALARS:
        return True
    given: Any = value
    items: Collection[Any] = given
    if kind is dict:
        if not _TEXT.issuperset(map(type, items)):
            key = next(key for key in items if type(key) is not str)
            raise Untyped(f"the key {code(key)} would come back as a str")
        items = given.values()
    elif kind is not list:
        raise Untyped(f"{code(value)} would come back as a {type(read(write(value))).__name__}")
    if depth == 0:
        raise Lossy(TOO_DEEP)
    if not _SCALARS.issuperset(map(type, items)):
        for item in items:
            _is_plain(item, depth - 1)
    return True


def _writes(value: Any) -> str | None:
    if type(value) is str:
        return quote(value)
    if type(value) is int:
        return repr(value)
    return "null" if value is None else write(value) if _is_plain(value) else None


ANYTHING = Hint(
    "anything",
    {},
    _is_plain,
    lambda value: value,
    native=True,
    empty=type(None),
    code="Any",
    writes=_writes,
    takes=lambda _: True,
)


def check_depth(text: str) -> None:
    """Raise Lossy if a JSON text is nested too deep for a node."""
    if text.count("[") + text.count("{") > DEPTH_MAX:
        _is_plain(read(text))


def check_finite(value: Any) -> bool:
    """Return True. Raises Misfit if parsed JSON had a number such as 1e999, which became ``inf``."""
    kind: type[object] = value.__class__
    if kind is float and isinf(value):
        raise Misfit("the number is too large for a float")
    if kind is dict or kind is list:
        for place, item in value.items() if kind is dict else enumerate(value):
            try:
                if type(item) is not str:
                    check_finite(item)
            except Misfit as misfit:
                raise misfit.inside(str(place) if kind is dict else f"[{place}]") from None
    return True


def takes_floats(hint: Hint) -> bool:
    """Tell whether a float of JSON can become a part of a value of this hint."""
    return any(part is ANYTHING or float in part.types for part in hint.walk())
