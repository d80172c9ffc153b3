"""Replaces an entity's turn while its roles method runs, so that the method can only read."""

from __future__ import annotations

from collections.abc import Coroutine
from inspect import CORO_CREATED, getcoroutinestate
from typing import Any, NoReturn

from ..entries.declared import Declared
from ..errors import Refused, Unavailable
from ..frames import Page
from .misuse import missing_await, misuses

_READABLE = frozenset(("id", "kind", "entity", "journal", "is_over"))


def _forbid(*_: object) -> NoReturn:
    raise TypeError(
        "a policy's roles method can only read its arguments, the fields, the collections and `id`"
    )


class _NoCall:
    """Hides the call, and with it the time."""

    __getattr__ = _forbid


class Restricted:
    """The turn of a synchronous roles method. An ``__init__`` would cost more for each call."""

    __slots__ = ("turn",)
    turn: Any
    call = _NoCall()

    def __getattr__(self, name: str) -> Any:
        """Return a member of the real turn, or raise TypeError."""
        return getattr(self.turn, name) if name in _READABLE else _forbid()

    def track(self, title: str, read: Coroutine[Any, Any, Any]) -> None:
        """Raise TypeError, because the method cannot await a read."""
        read.close()
        raise TypeError(f"{title} needs `await`: define the roles method with `async def`")


class RestrictedWithReads(Restricted):
    """The turn of an async roles method."""

    __slots__ = ("_reads", "node_error")

    def __init__(self, turn: Any) -> None:
        """Restrict a turn."""
        self.turn = turn
        self.node_error: Refused | None = None  # of a read, even if the method has caught it
        self._reads: list[tuple[str, Coroutine[Any, Any, Any]]] = []

    def track(self, title: str, read: Coroutine[Any, Any, Any]) -> None:
        """Note a read that the method has to await."""
        self._reads.append((title, read))

    async def fetch(self, of: Declared, request: list[Any]) -> Page:
        """Return the node's reply to a read."""
        found = misuses.get()
        misuses.set(None)  # callbacks that the read schedules also serve other entities
        try:
            page: Page = await self.turn.fetch(of, request, for_roles=True)
        except Refused as why:
            other = Unavailable("the caller's roles cannot be read")
            self.node_error = why if isinstance(why, Unavailable) else other
            raise
        finally:
            misuses.set(found)
        return page

    def close_reads(self) -> TypeError | None:
        """Return the error for a read that was not awaited. Being truthy, it could admit any user."""
        error = None
        for title, read in self._reads:
            if getcoroutinestate(read) == CORO_CREATED:
                read.close()
                error = missing_await(title)
        return error
