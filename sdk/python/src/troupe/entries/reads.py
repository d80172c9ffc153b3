"""Merges the node's entries with the invocation's own changes.

The node shows a collection as it was before the invocation. A read copies the changes that it needs
before it first waits, so writes that happen meanwhile do not affect it.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from operator import attrgetter
from typing import Any, TypeAlias

from ..errors import ResourceExhausted
from ..frames import Page, Row
from ..limits import ENTRIES_READ_BYTES_MAX, ENTRIES_READ_MAX
from ..values.jsontext import read, write
from .declared import Declared
from .journal import Changes

Fetch: TypeAlias = Callable[
    [list[Any]], Awaitable[Page]
]  # sends a `read` request, from its name on


async def read_key(of: Declared, changes: Changes, fetch: Fetch, key: Any) -> Row | None:
    """Return one entry, or None."""
    if of.is_log and not changes.first <= key < changes.next:
        return None
    if key in changes.texts or changes.cleared:
        text = changes.texts.get(key)
        return None if text is None else Row(key, read(text), of.version)
    rows = (await fetch([of.name, key])).rows
    return rows[0] if rows else None


async def read_range(
    of: Declared, changes: Changes, fetch: Fetch, n: int, after: Any, before: Any, reverse: bool
) -> list[Row]:
    """Return the first or, with ``reverse``, the last n entries of a range, in reading order."""
    if of.is_log:
        after = max(after or 0, changes.first - 1)
    own = changes.between(after, before, n, reverse)
    rows = [Row(key, read(text), of.version) for key, text in own.items() if text is not None]
    if changes.cleared:
        return rows
    if len(rows) == n:  # no stored entry beyond the last of these can be in the result
        after, before = (rows[-1].key, before) if reverse else (after, rows[-1].key)
    if of.is_log:
        before = changes.stored_next if before is None else min(before, changes.stored_next)
    deleted = len(own) - len(rows)
    final: list[Row] = []  # the rows that no further page can displace
    is_large = False
    while len(final) < n and not _is_empty(of, after, before):
        limit = min(n - len(final) + deleted, ENTRIES_READ_MAX)
        page = await fetch([of.name, after, before, limit, reverse])
        stored, truncated = page.rows, page.truncated
        rows += (row for row in stored if row.key not in own)
        rows.sort(key=attrgetter("key"), reverse=reverse)
        del rows[n:]
        if len(stored) < limit and not truncated:
            break
        edge = stored[-1].key
        after, before = (after, edge) if reverse else (edge, before)
        final = [row for row in rows if (row.key >= edge if reverse else row.key <= edge)]
        if truncated:  # perhaps only because of entries that are not in the result
            is_large = True
            _check_size(of, final)
    if is_large:
        _check_size(of, rows)
    return rows


def _is_empty(of: Declared, after: Any, before: Any) -> bool:
    if after is None or before is None:
        return bool(before == "")
    return bool((after + 1 if of.is_log else after) >= before)


def _check_size(of: Declared, rows: list[Row]) -> None:
    if sum(len(write(row.value).encode()) for row in rows) > ENTRIES_READ_BYTES_MAX:
        raise ResourceExhausted(
            f"{of.title}: a read is limited to {ENTRIES_READ_BYTES_MAX >> 20} MiB; "
            "read fewer entries at once"
        )
