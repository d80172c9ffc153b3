"""The writes of one invocation, which the node sees only when the invocation ends.

Each write returns its effect for the node, and can be undone until its call has succeeded.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right, insort
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from .. import limits
from ..errors import OutOfRange, ResourceExhausted
from ..frames import Bounds
from ..values.jsontext import code, quote
from .declared import Declared


class Changes:
    """The invocation's changes to one collection."""

    def __init__(self, first: int = 1, next: int = 1, *, cleared: bool = False) -> None:
        """Begin with a log's bounds. If ``cleared``, the node's entries no longer count."""
        self.first, self.next = first, next
        self.stored_next = next  # the node has no entry from this number on
        self.cleared = cleared
        self.texts: dict[Any, str | None] = {}  # JSON by key; None for a deleted entry
        self._keys: list[Any] | None = None  # of `texts`, sorted when a range is first read

    def set(self, key: Any, text: str | None) -> Callable[[], None]:
        """Record a write, and return a function that undoes it."""
        if key in self.texts:
            undo = partial(self.texts.__setitem__, key, self.texts[key])
        else:
            undo = partial(self._forget, key)
            if self._keys is not None:
                insort(self._keys, key)
        self.texts[key] = text
        return undo

    def _forget(self, key: Any) -> None:
        del self.texts[key]
        self._keys = None

    def between(self, after: Any, before: Any, n: int, reverse: bool) -> dict[Any, str | None]:
        """Return the changes in a range, in reading order, up to the nth that has a value."""
        if self._keys is None:
            self._keys = sorted(self.texts)  # code points have the same order as UTF-8 bytes
        keys = self._keys
        places = range(
            0 if after is None else bisect_right(keys, after),
            len(keys) if before is None else bisect_left(keys, before),
        )
        found: dict[Any, str | None] = {}
        for place in reversed(places) if reverse else places:
            text = found[keys[place]] = self.texts[keys[place]]
            n -= text is not None
            if n == 0:
                break
        return found


class Journal:
    """The invocation's changes to all collections of its entity."""

    def __init__(self, bounds: Mapping[str, Bounds] | None) -> None:
        """Begin with the logs' bounds, or with None for an entity that has no entries."""
        self._bounds = bounds
        self._changes: dict[Declared, Changes] = {}
        self._undo: list[Callable[[], None]] = []
        self._bytes = 0  # written by the current call
        self._costs: dict[tuple[Changes, Any], int] = {}  # the part of `_bytes` for each key

    def changes(self, of: Declared) -> Changes:
        """Return the changes to a collection."""
        if of not in self._changes:
            bounds = (self._bounds or {}).get(of.name, Bounds())
            self._changes[of] = Changes(bounds.first, bounds.next, cleared=self._bounds is None)
        return self._changes[of]

    def put(self, of: Declared, key: Any, text: str) -> str:
        """Set an entry. Raises Refused."""
        changes = self.changes(of)
        if of.is_log and not changes.first <= key <= changes.next:
            raise OutOfRange(
                f"{of.title}: cannot set entry {code(key)}; expected a sequence number from "
                f"{changes.first} to {changes.next}"
            )
        most = limits.ENTRY_VALUE_BYTES_MAX
        limits.check_size(text, most, "a value of", of.title)
        self._count(of, key, text)
        self._undo.append(changes.set(key, text))
        if key == changes.next:
            self._undo.append(partial(setattr, changes, "next", key))
            changes.next += 1
        return f'["put","{of.name}",{key if of.is_log else quote(key)},{text}]'

    def remove(self, of: Declared, key: Any) -> str | None:
        """Delete an entry. There is no effect for a number outside of a log's bounds."""
        changes = self.changes(of)
        if of.is_log and not changes.first <= key < changes.next:
            return None
        self._count(of, key, "")
        self._undo.append(changes.set(key, None))
        return f'["remove","{of.name}",{key if of.is_log else quote(key)}]'

    def trim(self, of: Declared, before: int) -> str | None:
        """Raise a log's lower bound. There is no effect if it stays the same."""
        changes = self.changes(of)
        before = min(before, changes.next)
        if before <= changes.first:
            return None
        self._undo.append(partial(setattr, changes, "first", changes.first))
        changes.first = before
        return f'["trim","{of.name}",{before}]'

    def clear(self, of: Declared) -> str:
        """Delete all entries."""
        changes = self.changes(of)
        self._undo.append(partial(self._changes.__setitem__, of, changes))
        self._changes[of] = Changes(changes.next, changes.next, cleared=True)
        return f'["clear","{of.name}"]'

    def _count(self, of: Declared, key: Any, text: str) -> None:
        key_bytes = limits.ENTRY_SEQ_BYTES if of.is_log else len(key.encode())
        cost = limits.ENTRY_OVERHEAD_BYTES + key_bytes + len(text.encode())
        entry = self.changes(of), key
        replaced = self._costs.get(entry, 0)
        size = self._bytes + cost - replaced
        if size > limits.ENTRIES_WRITE_BYTES_MAX:
            raise ResourceExhausted(
                f"{of.title}: one call can write {limits.ENTRIES_WRITE_BYTES_MAX >> 20} MiB of "
                f"entries, counting {limits.ENTRY_OVERHEAD_BYTES} more bytes for each"
            )
        self._bytes, self._costs[entry] = size, cost
        self._undo.append(partial(self._costs.__setitem__, entry, replaced))

    def savepoint(self) -> tuple[int, int]:
        """Return a point in the current call for ``undo``."""
        return len(self._undo), self._bytes

    def undo(self, savepoint: tuple[int, int] = (0, 0)) -> None:
        """Undo the current call's writes, or those after a savepoint."""
        length, self._bytes = savepoint
        while len(self._undo) > length:
            self._undo.pop()()

    def keep(self) -> None:
        """Keep the current call's writes."""
        self._undo.clear()
        self._costs.clear()
        self._bytes = 0
