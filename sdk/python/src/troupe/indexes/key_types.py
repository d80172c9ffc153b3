"""Tells from a type hint whether its values can be groups or order values (keys.py)."""

from __future__ import annotations

from datetime import date
from enum import Enum
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, Union, get_args, get_origin
from uuid import UUID

_WORDS = (bool, "boolean"), ((int, float), "number"), ((str, UUID), "string"), (date, "date")


def _words(hint: Any, *, of_items: bool = False) -> set[str]:
    """Return the protocol's word for each type that a hint allows, and "" for an unusable one."""
    origin: Any = get_origin(hint) or hint
    inner = get_args(hint)
    if origin is Annotated:
        return _words(inner[0], of_items=of_items)
    if origin in (Union, UnionType):
        return {word for choice in inner for word in _words(choice, of_items=of_items)}
    if of_items and origin in (list, tuple, set, frozenset):
        return {word for item in inner if item is not ... for word in _words(item)}
    if origin is Literal:
        return {word for value in inner for word in _words(value.__class__)}
    if origin is NoneType:
        return set()
    if origin in (Any, object) or not isinstance(origin, type):
        return {"any"}
    if issubclass(origin, Enum) or origin.__module__.startswith(("pydantic", "collections.abc")):
        return {"any"}
    return {next((word for types, word in _WORDS if issubclass(origin, types)), "")}


def can_group(hint: Any) -> bool:
    """Tell whether a hint's values, or their items, can be groups."""
    return _words(hint, of_items=True).isdisjoint(("", "date"))


def order_type(hint: Any) -> str:
    """Return a hint's word in ``order_types``, or "" if its values cannot be sorted."""
    words = _words(hint)
    return min(words) if len(words) == 1 or "" in words else "any"
