"""Notices ``@read`` methods that change their entity, for the change is lost.

That a field has got another value is seen at each call, for next to nothing. What has happened inside of
a list, say, shows only in the JSON text of the fields. The texts are compared at each call where code is
written, in ``troupe dev`` and in tests. Elsewhere they are at the calls 1, 2, 4, 8 … of each method.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypeAlias

from .methods import Method
from .values.jsontext import code, read, write

# The fields, and at some calls what is in them.
Before: TypeAlias = "tuple[dict[str, Any], dict[str, Any] | None]"


def before(method: Method, fields: dict[str, Any], always: bool) -> Before:
    """Note an entity's fields before a method reads them. ``always``: look into them at each call."""
    n = method.runs = method.runs + 1
    return fields.copy(), _values(fields) if always or not n & (n - 1) else None


def changed(noted: Before, fields: dict[str, Any]) -> list[str]:
    """Return the names of fields that are not as they were."""
    old, values = noted
    if values is not None:
        old, fields = values, _values(fields)
    if fields == old:
        return []
    return sorted(name for name in {*fields, *old} if _differ(name, fields, old))


def _differ(name: str, one: Mapping[str, Any], other: Mapping[str, Any]) -> bool:
    return name not in one or name not in other or one[name] != other[name]


def _values(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Return each field as JSON has it, so that equal ones are equal."""
    return {name: _value(value) for name, value in fields.items()}


def _value(value: Any) -> Any:
    try:
        return read(write(value))
    except TypeError, ValueError, RecursionError:  # only a change can have made that
        return code(value)
