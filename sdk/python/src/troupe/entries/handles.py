"""Table and Log, as a method sees them. Each object belongs to one call."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import TYPE_CHECKING, Any, Generic, TypeVar, cast, overload

from ..errors import InvalidArgument, ResourceExhausted
from ..frames import InvocationCall, Page
from ..limits import ENTRIES_READ_MAX
from ..values.jsontext import code
from .declared import Declared
from .journal import Changes, Journal
from .prefix import narrowed
from .reads import read_key, read_range

if TYPE_CHECKING:
    from .turn import EntriesTurn

D = TypeVar("D")
F = TypeVar("F", bound=Callable[..., Any])
K = TypeVar("K")
T = TypeVar("T")


def _must_await(method: F) -> F:
    """Make a call fail if it does not await this method."""

    @wraps(method)
    def begin(self: Any, *args: Any, **named: Any) -> Any:
        turn, read = self._turn(), method(self, *args, **named)
        turn.track(f"{self._of.title}.{method.__name__}()", read)
        return read

    return cast(F, begin)


class Collection(Generic[K, T]):
    """The methods that ``Table`` and ``Log`` share."""

    __troupe_unsuitable__ = "a collection can only be the whole type of an entity's field"
    _of: Declared
    _entity: Any
    _call: InvocationCall

    def __init__(self) -> None:
        """Raise TypeError, because only a field's annotation creates a collection."""
        name = type(self).__name__
        raise TypeError(f"declare a {name} as a field without a value: `items: {name}[str]`")

    def __repr__(self) -> str:
        """Return the field's name."""
        return f"<the collection {self._of.title}>"

    def __bool__(self) -> bool:
        """Raise TypeError, because only a read can tell whether there are entries."""
        raise TypeError(f"to test for entries, write `await self.{self._of.field}.first(1)`")

    @overload
    async def get(self, key: K) -> T | None: ...
    @overload
    async def get(self, key: K, default: D) -> T | D: ...
    @_must_await
    async def get(self, key: K, default: object = None) -> Any:
        """Return an entry's value, or ``default``. To change the entry, call :meth:`set`."""
        of, key = self._of, self._of.key(key)
        row = await read_key(of, self._changes(), self._fetch, key)
        value = default if row is None else of.decode(row.key, row.value, row.version)
        if of.depth and (row is not None or (value is not None and of.hint.keeps(value))):
            self._lend([key], [value])
        return value

    @_must_await
    async def has(self, key: K) -> bool:
        """Return whether an entry exists."""
        return await read_key(self._of, self._changes(), self._fetch, self._of.key(key)) is not None

    @_must_await
    async def first(
        self, n: int, *, after: K | None = None, before: K | None = None, prefix: str = ""
    ) -> list[tuple[K, T]]:
        """Return the first ``n`` entries between two exclusive bounds, in ascending order.

        In a table, ``prefix`` selects the keys that start with it.
        """
        return await self._range(n, after, before, prefix, reverse=False)

    @_must_await
    async def last(
        self, n: int, *, after: K | None = None, before: K | None = None, prefix: str = ""
    ) -> list[tuple[K, T]]:
        """Return the last ``n`` entries between two exclusive bounds, in ascending order.

        In a table, ``prefix`` selects the keys that start with it.
        """
        return (await self._range(n, after, before, prefix, reverse=True))[::-1]

    def set(self, key: K, value: T) -> None:
        """Save a copy of the value. In a log, the key must not be trimmed or above ``next``."""
        journal, key = self._journal(), self._of.key(key)
        text = self._of.encode(key, value, self._turn().kind.strict)
        self._emit(journal.put(self._of, key, text))
        self._end_loans(key)
        if self._of.depth:
            self._lend([key], [value], is_written=True)

    def delete(self, key: K) -> None:
        """Delete an entry, if it exists."""
        self._emit(self._journal().remove(self._of, key := self._of.key(key)))
        self._end_loans(key)

    def clear(self) -> None:
        """Delete all entries. A log keeps counting."""
        self._emit(self._journal().clear(self._of))
        self._end_loans(None)

    def _lend(self, keys: list[Any], values: list[Any], *, is_written: bool = False) -> None:
        turn = self._entity._turn
        if hasattr(turn.__class__, "lend"):  # a roles method has a turn that only reads
            turn.lend(self._of, keys, values, is_written)

    def _end_loans(self, key: Any) -> None:
        if (loans := self._entity._turn.loans) is not None:
            loans.end(self._of, key)

    def _turn(self) -> EntriesTurn:
        turn: EntriesTurn = self._entity._turn
        if turn.entity is self._entity and turn.call is self._call:
            return turn
        if not hasattr(turn, "journal") and not turn.is_over:
            raise RuntimeError(
                f"a copy of the state does not include {self._of.title}; "
                "call a method that reads it, or use world.entries in a test"
            )
        raise RuntimeError(
            f"{self._of.title} was used after its call ended; "
            "await all work before the method returns"
        )

    def _changes(self) -> Changes:
        return self._turn().journal.changes(self._of)

    def _journal(self) -> Journal:
        turn = self._turn()
        turn.check_write(self._of.title)
        return turn.journal

    def _emit(self, effect: str | None) -> None:
        if effect is not None:
            self._entity._turn.effects.append(effect)

    async def _fetch(self, request: list[Any]) -> Page:
        page = await self._turn().fetch(self._of, request)
        self._turn()  # raises if the call has ended meanwhile
        return page

    async def _range(
        self, n: Any, after: Any, before: Any, prefix: Any, reverse: bool
    ) -> list[tuple[K, T]]:
        of, changes = self._of, self._changes()
        if type(n) is not int or n < 0:
            raise InvalidArgument(f"{of.title}: expected a number of entries, not {code(n)}")
        if n > ENTRIES_READ_MAX:
            raise ResourceExhausted(
                f"{of.title}: a read is limited to {ENTRIES_READ_MAX:,} entries"
            )
        after = None if after is None else of.key(after, "`after`")
        before = None if before is None else of.key(before, "`before`")
        if prefix is None:  # a missing value must not select all entries
            raise InvalidArgument(
                f"{of.title}: `prefix` must be a string, not None; omit it to read all entries"
            )
        if prefix != "":
            if of.is_log:
                raise InvalidArgument(f"{of.title} is a log: only a table can be read by `prefix`")
            after, before = narrowed(of.key(prefix, "`prefix`"), after, before)
        rows = await read_range(of, changes, self._fetch, n, after, before, reverse) if n else []
        keys, values = [row.key for row in rows], of.decode_all(rows)
        if of.depth:
            self._lend(keys, values)
        return list(zip(keys, values, strict=True))


class Table(Collection[str, T]):
    """Entries with string keys, ordered by their UTF-8 bytes: ``seen: Table[int]``.

    Reads are async, see all earlier writes, and return copies. They raise ``Unavailable`` if the
    database is needed and does not answer. Writes never wait, and are saved with the state. A
    writing method fails if it changes a value in place and does not ``set`` it afterwards.
    """


class Log(Collection[int, T]):
    """A table keyed by sequence numbers, which start at 1: ``messages: Log[str]``."""

    @property
    def next(self) -> int:
        """The sequence number of the next :meth:`push`. ``view`` can use it."""
        return self._changes().next

    def push(self, value: T) -> int:
        """Append a copy of the value, and return its sequence number."""
        seq = self.next
        self.set(seq, value)
        return seq

    def trim(self, before: int) -> None:
        """Delete all entries with a lower sequence number."""
        self._emit(self._journal().trim(self._of, self._of.key(before, "`before`")))


class CollectionField:
    """The descriptor of a collection, which keeps it out of the instance's state."""

    def __init__(self, name: str) -> None:
        """Serve the field of this name."""
        self._name = name

    def __get__(self, entity: Any, owner: type[Any]) -> Any:
        """Return the collection for the current call."""
        if entity is None:  # or @dataclass would take the descriptor for a default
            raise AttributeError(f"{self._name} is only available in an entity")
        of = entity._turn.kind.collections.get(self._name)
        if of is None:  # a subclass has declared a plain field instead
            return entity.__dict__[self._name]
        handle: Any = object.__new__(cast(Any, Log if of.is_log else Table))
        handle._of, handle._entity, handle._call = of, entity, entity._turn.call
        return handle

    def __set__(self, entity: Any, value: Any) -> None:
        """Raise TypeError."""
        if of := entity._turn.kind.collections.get(self._name):
            raise TypeError(
                f"{of.title} is a collection and cannot be assigned; "
                f"use its methods, such as clear() and {'push' if of.is_log else 'set'}()"
            )
        entity.__dict__[self._name] = value
