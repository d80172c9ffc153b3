"""Computes an entity's index rows (docs/reference/worker-protocol.md#indexes).

Properties run on a copy that is loaded from the state. So they see what a reload would, and can
change nothing. Sizes are counted as the node encodes keys (common/base/index_key.h), so the node
never refuses these rows.
"""

from __future__ import annotations

import inspect
from typing import Any, NoReturn

from .. import limits
from ..errors import TooLarge
from ..faults import one_line
from ..kinds import Kind
from ..reading import Before, changed, note
from ..values.jsontext import code, read, write, write_line, write_public
from ..values.saved import write_outgoing
from .declared import DeclaredIndex
from .keys import group_text, order_value


class _OnlyId:
    """The turn of an entity whose properties run."""

    def __init__(self, id: str) -> None:
        self.id = id

    def __getattr__(self, _: str) -> NoReturn:
        raise TypeError(
            "the properties of an index can only read the fields and `id`, because all callers get "
            "their results; use a @read method for what depends on the caller"
        )


def write_rows(kind: Kind, id: str, state: str, entity: Any, *, tolerant: bool) -> str:
    """Return the rows of all indexes as JSON. ``entity`` is None, or has exactly that state.

    With ``tolerant``, an index that fails gets the reason as its item, and nothing is raised.
    """
    noted: Before | None = None  # of a copy
    total = _Total()
    items: list[str] = []
    for index in kind.indexes.values():
        try:
            if entity is None or (index.has_getter and noted is None):
                entity = kind.fields.load(read(state))[0]
                entity._turn = _OnlyId(id)
                noted = note(kind.fields.depths, entity.__dict__)
            item = _write_item(index, entity, total)
            if index.has_getter and noted is not None and changed(noted, entity.__dict__):
                raise TypeError(f"the properties of {index.title} cannot change the fields")
        except Exception as why:
            if not tolerant:
                raise
            item, entity = write_line(one_line(why, kind.where)), None
        items.append(item)
    return f"[{','.join(items)}]"


def _write_item(index: DeclaredIndex, entity: Any, total: _Total) -> str:
    title, by = index.title, index.by
    if index.where and not _member(index, entity, index.where):
        return "null"
    groups = _groups(_member(index, entity, by), f"{title}: {by}") if by else [""]
    if not groups:
        return "null"
    order = [order_value(_member(index, entity, n), f"{title}: {n}") for n in index.order]
    value = _write_value(index, entity)
    total.add(title, groups, order, value)
    return f"[{write(groups)},{write(order)},{value}]"


def _member(index: DeclaredIndex, entity: Any, name: str) -> Any:
    value = getattr(entity, name)
    if hasattr(value, "__await__"):
        if inspect.iscoroutine(value):
            value.close()  # or Python warns that it was never awaited
        raise TypeError(f"{index.title}: {name} returns an awaitable, but must be synchronous")
    return value


def _groups(value: Any, name: str) -> list[str]:
    items = value if issubclass(value.__class__, (list, tuple, set, frozenset)) else [value]
    return sorted({group_text(item, name) for item in items} - {""})


def _write_value(index: DeclaredIndex, entity: Any) -> str:
    members: list[str] = []
    for name, hint in index.value.members.items():
        title, value = f"{index.title}: {name}", _member(index, entity, name)
        is_field = name in entity.__dict__  # checked with the state
        text = write_public(value) if is_field else write_outgoing(title, hint, value)
        if text is None:
            raise TypeError(f"{title} is {code(value)}, which is not of type {hint.code}")
        members.append(f'"{name}":{text}')
    return f"{{{','.join(members)}}}"


class _Total:
    """The size of the rows in the indexes so far."""

    rows = size = 0

    def add(self, title: str, groups: list[str], order: list[Any], value: str) -> None:
        """Count an index's rows. Raises TooLarge if they exceed a limit."""

        def limited(amount: int, limit: int, what: str) -> int:
            if amount > limit:
                raise TooLarge(f"{title}: {amount} {what}; the limit is {limit}")
            return amount

        rows = self.rows + len(groups)
        limited(rows, limits.INDEX_ROWS_MAX, "rows in the entity's indexes")
        size = len(value.encode())
        limited(size, limits.INDEX_VALUE_BYTES_MAX, "bytes in a row's `fields`")
        order_size = len(order) + sum(map(_size_in_key, order))
        for group in groups:
            limited(len(group.encode()), limits.INDEX_GROUP_BYTES_MAX, "bytes in a group")
            key = _size_in_key(group) + order_size
            size += limited(key, limits.INDEX_KEY_BYTES_MAX, "bytes in a row's group and order")
        limited(self.size + size, limits.INDEX_ROWS_BYTES_MAX, "bytes in the entity's indexes")
        self.rows, self.size = rows, self.size + size


def _size_in_key(value: object) -> int:
    if isinstance(value, str):
        return len(value.encode()) + value.count("\0") + 2  # zeros are escaped; two bytes end it
    return 0 if value is None or isinstance(value, bool) else 8
