"""Values without a type hint. They arrive as plain JSON, unless they are stored with tags (tags.py)."""

from __future__ import annotations

from collections.abc import Collection
from datetime import datetime
from enum import Enum
from math import isinf
from typing import Any

from ..errors import PastLimit, TooLarge
from .conversions import Conversion, Use, current
from .frozen import parts_of
from .jsontext import code, quote, read, stand_in, write
from .records import Hint, Misfit, TooDeep, Untyped
from .scalars import write_datetime, zone_of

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
    if kind is dict and _TEXT.issuperset(map(type, items)):
        items = given.values()
    elif kind is not list:
        items = _convert(value, current.conversion)
    if depth == 0:
        raise TooDeep(TOO_DEEP)
    if not _SCALARS.issuperset(map(type, items)):
        for item in items:
            _is_plain(item, depth - 1)
    return True


def _changed(value: Any) -> Untyped:
    for key in value if value.__class__ is dict else ():
        if type(key) is not str:
            return _changed_key(key)
    if value.__class__ in (tuple, set, frozenset):  # the items may have no JSON form
        return Untyped(f"{code(value)} would come back as a list")
    return Untyped(f"{code(value)} would come back as a {type(read(write(value))).__name__}")


def _changed_key(key: object) -> Untyped:
    return Untyped(f"the key {code(key)} would come back as a str")


def _convert(value: Any, conversion: Conversion | None) -> Collection[Any]:
    """Note a value that JSON changes, and return the values inside of it. Raises Untyped."""
    if conversion is None or (conversion.use is Use.SENT and _loses_data(value)):
        raise _changed(value)
    conversion.parts[id(value)] = value
    kind: type[object] = value.__class__
    if issubclass(kind, dict):
        for key in value if conversion.use is Use.SENT else ():
            if not isinstance(key, str):  # a lookup of this key would miss
                raise _changed_key(key)
        return list(value.values())
    if issubclass(kind, (list, tuple, set, frozenset)):
        return list(value)
    if issubclass(kind, datetime) and zone_of(value):
        conversion.texts[write_datetime(value)] = value.isoformat()
    if issubclass(kind, (str, int, float)):
        return ()
    plain = stand_in(value)
    return list(plain.values()) if plain.__class__ is dict else [plain]


def _loses_data(value: Any) -> bool:
    """Tell whether a value's JSON leaves something out, or does not show what the value is."""
    if isinstance(value, Enum):
        return False
    if issubclass(value.__class__, (dict, list, tuple, set, frozenset, str, int, float)):
        return bool(getattr(value, "__dict__", None))  # the attributes of a subclass
    if hasattr(value, "model_validate_json"):
        try:
            return bool(value.model_validate_json(write(value)) != value)
        except ValueError:
            return True
    return isinstance(value, bytes) or hasattr(value, "get_secret_value")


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


def unwritable(title: str, value: Any, why: Exception) -> TypeError:
    """Return the error for a value that could not be checked or written."""
    if isinstance(why, (RecursionError, TooDeep)):
        return (TypeError if _contains_itself(value) else PastLimit)(f"{title}: {TOO_DEEP}")
    return (PastLimit if isinstance(why, TooLarge) else TypeError)(f"{title}: {why}")


def _contains_itself(value: Any) -> bool:
    """Tell a cycle, which is a bug, from deep nesting, which a caller can send."""
    inside: dict[int, bool] = {}  # whether the search is still in that part
    todo: list[tuple[Any, bool]] = [(value, True)]
    while todo:
        part, enters = todo.pop()
        if not enters:
            inside[id(part)] = False
        elif inside.get(id(part)):
            return True
        elif id(part) not in inside:
            inside[id(part)] = True
            todo += [(part, False), *((item, True) for item in parts_of(part))]
    return False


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
