"""Tells from a type hint whether its values can be groups or order values (keys.py)."""

from __future__ import annotations

from datetime import date
from enum import Enum, Flag
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, TypeAliasType, Union, get_args, get_origin
from uuid import UUID

from .keys import group_text

_WORDS = (bool, "boolean"), ((int, float), "number"), ((str, UUID), "string"), (date, "date")


def _choices(hint: Any, *, of_items: bool = False) -> list[Any]:
    """Return the classes and the single values that a hint allows, without None."""
    origin: Any = get_origin(hint) or hint
    inner = get_args(hint)
    if isinstance(hint, TypeAliasType):
        return _choices(hint.__value__, of_items=of_items)
    if origin is Annotated:
        return _choices(inner[0], of_items=of_items)
    if origin in (Union, UnionType):
        return [each for choice in inner for each in _choices(choice, of_items=of_items)]
    if of_items and origin in (list, tuple, set, frozenset):
        return [each for item in inner or [Any] if item is not ... for each in _choices(item)]
    if origin is Literal:
        return [value for value in inner if value is not None]
    if origin is NoneType or origin is None:
        return []
    if origin in (Any, object) or not isinstance(origin, type):
        return [Any]
    if issubclass(origin, Enum):
        return [int] if issubclass(origin, Flag) else list(origin) or [Any]
    if origin.__module__.startswith(("pydantic", "collections.abc")):
        return [Any]
    return [True, False] if origin is bool else [origin]


def _word(choice: Any) -> str:
    """Return the protocol's word for a class or value, and "" for an unusable one."""
    if choice is Any:
        return "any"
    value = choice.value if isinstance(choice, Enum) else choice
    cls = value if isinstance(value, type) else value.__class__
    unusable = "any" if isinstance(choice, Enum) else ""
    return next((word for types, word in _WORDS if issubclass(cls, types)), unusable)


def can_group(hint: Any) -> bool:
    """Tell whether a hint's values, or their items, can be groups."""
    return all(_word(choice) not in ("", "date") for choice in _choices(hint, of_items=True))


def describe_groups(hint: Any) -> dict[str, Any]:
    """Return ``by_type`` or ``by_values`` for a hint that can group, if it limits the groups."""
    choices = _choices(hint, of_items=True)
    if not choices or any(_word(choice) == "any" for choice in choices):
        return {}
    if not any(isinstance(each, (type, float)) or _is_float_member(each) for each in choices):
        texts = dict.fromkeys(group_text(choice, "") for choice in choices)
        return {} if any("\0" in text for text in texts) else {"by_values": list(texts)}
    if all(_word(choice) == "number" for choice in choices):
        return {"by_type": "integer"}
    return {"by_type": "uuid"} if choices == [UUID] else {}


def _is_float_member(choice: Any) -> bool:
    return isinstance(choice, Enum) and isinstance(choice.value, float)


def order_type(hint: Any) -> str:
    """Return a hint's word in ``order_types``, or "" if its values cannot be sorted."""
    words = set(map(_word, _choices(hint)))
    return min(words) if len(words) == 1 or "" in words else "any"
