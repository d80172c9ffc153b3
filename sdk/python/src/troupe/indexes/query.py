"""A query as a call and as a topic, and its page (docs/reference/wire-protocol.md#queries)."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import Any, NamedTuple, TypedDict
from urllib.parse import quote
from uuid import UUID

from ..entity import Entity, kind_of
from ..errors import BadValue
from ..limits import INDEX_GROUP_BYTES_MAX, NAME, PAGE_ROWS_MAX, QUERY_BYTES_MAX, check_size
from ..values.jsontext import code, is_whole, write
from ..values.records import Misfit
from .keys import group_text, order_value


class Row(NamedTuple):
    """An entity in an index."""

    id: str
    value: dict[str, Any]
    """The index's ``fields``. They have their declared types if the query names a class.

    A row that does not fit those types remains plain JSON, so that it cannot fail the page.
    """


@dataclass(frozen=True)
class Page:
    """The result of a query: one snapshot of committed rows."""

    rows: list[Row]
    next: str | None = None
    """The value of ``after`` for the following page, or ``None`` on the last page."""
    partial: bool = False
    """The index is still being built, so rows may be missing. Needs ``partial=True``."""
    stale: bool = False
    """Some rows may come from an earlier release."""
    shortened: frozenset[str] = frozenset()
    """The IDs of the rows whose fields exceed 4 KiB. Their longest strings and lists were cut."""


class QueryOptions(TypedDict, total=False):
    """The keyword arguments that select rows of an index."""

    eq: str | int | UUID | Enum | None
    """The group. Required exactly if the index has ``by``."""
    from_: object
    """The inclusive lower bound: the first order value, or a list of leading ones."""
    to: object
    """The exclusive upper bound. In both bounds, ``[None]`` is the value ``None``."""
    reverse: bool
    """Return the rows in descending order. ``from_`` remains the lower bound."""
    limit: int
    """The maximum number of rows, up to 1000. The default is 50."""
    after: str | None
    """The previous page's ``next``."""
    partial: bool
    """Answer from an index that is still being built, instead of waiting for it."""


def _checked_name(name: object, what: str) -> str:
    if not isinstance(name, str) or not NAME.fullmatch(name):
        raise BadValue(f"{code(name)} is not a valid {what} name: use snake case")
    return name


def _group(eq: object) -> str | None:
    """Return the text of ``eq``. The node refuses a query without it if the index has groups."""
    if eq is None:
        return None
    if isinstance(eq, str) and not is_whole(eq):
        raise BadValue("`eq` has an unpaired surrogate")
    group = group_text(eq, "`eq`")
    if not 1 <= len(group.encode()) <= INDEX_GROUP_BYTES_MAX:
        raise BadValue(f"`eq` must have 1 to {INDEX_GROUP_BYTES_MAX} bytes")
    return group


def _bound(bound: Any, name: str) -> object:
    if issubclass(bound.__class__, (list, tuple)):
        return [order_value(value, name) for value in bound]
    return order_value(bound, name)


def _request(options: QueryOptions) -> dict[str, Any]:
    for name in options.keys() - QueryOptions.__annotations__.keys():
        known = ", ".join(QueryOptions.__annotations__)
        raise TypeError(f"unknown query option `{name}`; the options are {known}")
    limit, after = options.get("limit"), options.get("after")
    if limit is not None and not (type(limit) is int and 1 <= limit <= PAGE_ROWS_MAX):
        raise BadValue(f"`limit` must be an int from 1 to {PAGE_ROWS_MAX}")
    if after is not None and not (type(after) is str and is_whole(after)):
        raise BadValue("`after` must be the `next` of a page")
    members = {
        "from": _bound(options.get("from_"), "`from_`"),
        "to": _bound(options.get("to"), "`to`"),
        "reverse": options.get("reverse") or None,
        "limit": limit,
        "after": after,
        "partial": options.get("partial") or None,
    }
    return {name: value for name, value in members.items() if value is not None}


class Query:
    """A checked query. Like a method, it has a name and reads its reply."""

    name = "$query"

    def __init__(self, kind: type[Entity] | str, index: str, options: QueryOptions) -> None:
        """Convert the options. Raises TypeError for an unknown one, or InvalidArgument."""
        self.kind = _checked_name(kind, "kind") if isinstance(kind, str) else kind_of(kind).name
        self._index = _checked_name(index, "index")
        # A class that only stands for another program's kind need not declare its indexes.
        self._declared = None if isinstance(kind, str) else kind_of(kind).indexes.get(index)
        self._eq = _group(options.get("eq"))
        self._members = _request(options)
        self.id = index if self._eq is None else f"{index}/{self._eq}"
        self.entity = f"{self.kind}/{self.id}"
        self.request = write(self._members)
        check_size(self.request, QUERY_BYTES_MAX, "the query", error=BadValue)

    @property
    def topic(self) -> str:
        """The topic whose view is the query's page."""
        texts = {} if self._eq is None else {"eq": self._eq}
        for name, value in self._members.items():
            texts[name] = value if name == "after" else write(value)
        options = "&".join(name + "=" + quote(text, safe="!*'()") for name, text in texts.items())
        return f"$query/{self.kind}/{self._index}{options and '?'}{options}"

    def read_reply(self, reply: Any) -> Page:
        """Return the page in a reply. Raises TypeError if the class fits none of its rows."""
        stale = reply.get("stale", False)
        shortened = frozenset(row["id"] for row in reply["rows"] if row.get("shortened"))
        rows: list[Row] = []
        misfits: list[str] = []
        for row in reply["rows"]:
            value = row["value"]
            try:
                value = value if self._declared is None else self._declared.value.read(value)
            except Misfit as misfit:
                if not stale and row["id"] not in shortened:
                    misfits.append(str(misfit))
            rows.append(Row(row["id"], value))
        if self._declared is not None and misfits and len(misfits) == len(rows):
            raise TypeError(f"{self._declared.title} has an unexpected value: {misfits[0]}")
        return Page(rows, reply["next"], reply.get("partial", False), stale, shortened)
