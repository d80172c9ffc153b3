"""Computes an entity's index rows (docs/reference/worker-protocol.md#indexes).

Properties run on a copy that is loaded from the state. So they see what a reload would, and can
change nothing. The node makes the rows fit its limits.
"""

from __future__ import annotations

import inspect
import math
import re
from contextlib import suppress
from typing import Any, NoReturn

from ..faults import one_line
from ..kinds import Kind
from ..reading import Before, changed, note
from ..values.jsontext import code, read, write, write_line, write_public
from ..values.records import Hint
from ..values.saved import write_outgoing
from .declared import DeclaredIndex
from .keys import group_text, order_value, repaired_text

_GROUP_FORMS = {
    "integer": re.compile(r"0|-?[1-9][0-9]*"),
    "uuid": re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"),
}


class _OnlyId:
    """The turn of an entity whose properties run."""

    def __init__(self, id: str) -> None:
        self.id = id

    def __getattr__(self, _: str) -> NoReturn:
        raise TypeError(
            "the properties of an index can only read the fields and `id`, because all callers get "
            "their results; use a @read method for what depends on the caller"
        )


def write_rows(kind: Kind, id: str, state: str, entity: Any) -> str:
    """Return the rows of all indexes as JSON. ``entity`` is None, or has exactly that state.

    An index that fails gets the reason as its item, and nothing is raised.
    """
    noted: Before | None = None  # of a copy
    items: list[str] = []
    for index in kind.indexes.values():
        try:
            if entity is None or (index.has_getter and noted is None):
                entity = kind.fields.load(read(state))[0]
                entity._turn = _OnlyId(id)
                noted = note(kind.fields.depths, entity.__dict__)
            item = _write_item(index, entity)
            if index.has_getter and noted is not None and changed(noted, entity.__dict__):
                raise TypeError(f"the properties of {index.title} cannot change the fields")
        except Exception as why:  # noqa: BLE001
            item, entity = write_line(one_line(why, kind.where)), None
        items.append(item)
    return f"[{','.join(items)}]"


def _write_item(index: DeclaredIndex, entity: Any) -> str:
    title, by = index.title, index.by
    if index.where and not _member(index, entity, index.where):
        return "null"
    groups = _groups(index, _member(index, entity, by), f"{title}: {by}") if by else [""]
    if not groups:
        return "null"
    order = [_order(_member(index, entity, name), f"{title}: {name}") for name in index.order]
    return f"[{write(groups)},{write(order)},{_write_value(index, entity)}]"


def _member(index: DeclaredIndex, entity: Any, name: str) -> Any:
    value = getattr(entity, name)
    if hasattr(value, "__await__"):
        if inspect.iscoroutine(value):
            value.close()  # or Python warns that it was never awaited
        raise TypeError(f"{index.title}: {name} returns an awaitable, but must be synchronous")
    return value


def _groups(index: DeclaredIndex, value: Any, name: str) -> list[str]:
    items = value if issubclass(value.__class__, (list, tuple, set, frozenset)) else [value]
    groups = sorted({group_text(item, name) for item in items} - {""})
    form, known = _GROUP_FORMS.get(index.groups.get("by_type", "")), index.groups.get("by_values")
    for group in groups:
        if (form and not form.fullmatch(group)) or (known and group not in known):
            raise TypeError(f"{name} is {code(value)}, which does not match its annotation")
    return groups


def _order(value: object, name: str) -> object:
    return None if isinstance(value, float) and math.isnan(value) else order_value(value, name)


def _repaired(value: Any) -> Any:
    """Repair what a property can derive from valid fields, as far as its type allows."""
    cls = value.__class__
    if cls is str:
        return repaired_text(value)
    if cls is float:
        return value if math.isfinite(value) else None
    if cls in (list, tuple, set, frozenset):
        make: Any = cls
        return make(map(_repaired, value))
    return (
        {_repaired(key): _repaired(item) for key, item in value.items()} if cls is dict else value
    )


def _write_derived(title: str, hint: Hint, value: Any) -> str | None:
    with suppress(TypeError):
        if (text := write_outgoing(title, hint, value)) is not None:
            return text
    return write_outgoing(title, hint, _repaired(value))


def _write_value(index: DeclaredIndex, entity: Any) -> str:
    members: list[str] = []
    for name, hint in index.value.members.items():
        title, value = f"{index.title}: {name}", _member(index, entity, name)
        is_field = name in entity.__dict__  # checked with the state
        text = write_public(value) if is_field else _write_derived(title, hint, value)
        if text is None:
            raise TypeError(f"{title} is {code(value)}, which is not of type {hint.code}")
        members.append(f'"{name}":{text}')
    return f"{{{','.join(members)}}}"
