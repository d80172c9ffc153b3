"""The turn of an entity with collections. Other kinds use the plain Turn, and pay nothing for it."""

from __future__ import annotations

from asyncio import Future
from collections.abc import Coroutine, Generator
from contextlib import contextmanager
from inspect import CORO_CREATED, getcoroutinestate
from typing import Any

from ..errors import Refused
from ..frames import Invocation, InvocationCall, Page
from ..kinds import Kind
from ..turn import PREPARES, Host, Turn
from ..values import jsontext
from ..values.records import Misfit
from .declared import Declared
from .journal import Journal
from .loans import Loans
from .migration import move_entries
from .prefetch import Prefetch, Reader


class EntriesTurn(Turn):
    """Keeps each call's writes if the call succeeds, and ends its reads with it."""

    __slots__ = ("_fetches", "_prefetch", "_read", "_reads", "journal", "loans")

    def __init__(self, read: Reader | None) -> None:
        """Prepare a turn. Without ``read``, the collections begin empty."""
        self._read = read
        self._reads: list[tuple[str, Coroutine[Any, Any, Any]]] = []  # of the current call
        self._fetches: set[Future[Any]] = set()
        self.loans: Loans | None = None  # of the current call
        self._prefetch: Prefetch | None = None  # from the first read on

    def open(self, kind: Kind, invocation: Invocation, host: Host) -> Turn:
        """Begin an invocation, and return the turn."""
        self.journal: Journal = Journal(invocation.logs if self._read else None)
        return super().open(kind, invocation, host)

    # ---- for tables and logs ----

    def check_write(self, title: str) -> None:
        """Raise TypeError unless the running code may write entries."""
        if self.shared_hook or self.call.type in PREPARES:
            hook = self.shared_hook or self.method.name
            raise TypeError(f"`{hook}` cannot change {title}; use a method or a reminder")
        if self.method.reads:
            raise TypeError(f"{self.method.title} is @read and cannot change {title}")
        if self._read is None:
            self.journal.keep()  # a standalone instance has no call whose writes are limited

    def track(self, title: str, read: Coroutine[Any, Any, Any]) -> None:
        """Note a read that the call has to await. Raises TypeError if it cannot."""
        if self._read is None:
            return
        if self.shared_hook or not self.method.waits:
            read.close()
            if self.shared_hook or self.call.type in PREPARES:
                hook = self.shared_hook or self.method.name
                raise TypeError(f"`{hook}` cannot call {title}; keep what it needs in a field")
            raise TypeError(f"{title} needs `await`: define {self.method.title} with `async def`")
        self._reads.append((title, read))

    def lend(self, of: Declared, keys: list[Any], values: list[Any], is_written: bool) -> None:
        """Note mutable values that the call has read or set, if it can write."""
        if self._read is not None and not self.method.reads:
            self.loans = self.loans or Loans()
            self.loans.add(of, keys, values, is_written)

    def _check_loans(self) -> None:
        loans, self.loans = self.loans, None
        if loans is not None and not self.ends:
            loans.check(self.journal, self._snapshot)

    async def fetch(self, of: Declared, request: list[Any], *, for_roles: bool = False) -> Page:
        """Return the node's reply to a read."""
        assert self._read is not None
        prefetch = self._prefetch = self._prefetch or Prefetch(self.invocation, self._read)
        call = self.call
        if (page := prefetch.recall(call, request)) is not None:
            return page
        send = prefetch.send_for_roles if for_roles else prefetch.send
        future, is_shared = send(call, of, request)
        self._fetches.add(future)
        try:
            page = await future
        finally:
            self._fetches.discard(future)
        if is_shared and page:  # _finish answers with None
            prefetch.keep(call, request, page)
        return page

    def end_reads(self) -> None:
        """Abandon the reads that were sent early, because the invocation has ended."""
        if self._prefetch is not None:
            self._prefetch.close()

    # ---- the end of a call ----

    def end(self, reply: Any) -> str:
        """Return the result of a call that has succeeded."""
        # Without this check, `if self.seen.has(id): return` would silently drop every request.
        missed = [pair for pair in self._reads if getcoroutinestate(pair[1]) == CORO_CREATED]
        for _, read in missed:
            read.close()
        if missed:
            raise TypeError(f"{missed[0][0]} is async: `await` is missing before its call")
        if self.loans is not None:
            self._check_loans()
        result = super().end(reply)
        self._finish(succeeded=True)
        if self.ends:
            self.journal = Journal(None)
        return result

    def end_batched(self, reply: Any) -> str | None:
        """Return a result without the state, or None."""
        self._check_loans()
        result = super().end_batched(reply)
        if result is not None:
            self._finish(succeeded=True)
        return result

    def refused(self, why: Refused) -> str:
        """Return the result of a refused call."""
        self._finish(succeeded=False)
        return super().refused(why)

    def failed(self, why: BaseException) -> str:
        """Return the result of a failed call."""
        self._finish(succeeded=False)
        return super().failed(why)

    def _finish(self, *, succeeded: bool) -> None:
        if succeeded:
            self.journal.keep()
        else:
            self.journal.undo()
        self._reads.clear()
        self.loans = None
        for future in self._fetches:  # the node does not answer after the invocation
            if not future.done():
                future.set_result(None)  # the reader then finds that its call has ended

    # ---- hooks ----

    @contextmanager
    def isolated(self, hook: str, user: str) -> Generator[None]:
        """Run one of a call's several hooks, and undo its writes together with its effects."""
        savepoint, effects = self.journal.savepoint(), len(self.effects)
        with super().isolated(hook, user):
            yield
            self._check_loans()
        self.loans = None
        if len(self.effects) == effects:
            self.journal.undo(savepoint)

    def _upgrade(self, state: Any) -> tuple[Any, list[str]]:
        fields, version = self.kind.fields, self.invocation.state_version
        has_hook = any(of.upgrade for of in fields.collection_keys.values())
        # `upgrade` may change its argument.
        before = jsontext.read(jsontext.write(state)) if has_hook else None
        state, _ = super()._upgrade(state)
        try:
            rest, puts = move_entries(fields, before, version, state, self.journal)
        except Misfit as why:
            raise ValueError(f"cannot upgrade {self.kind.cls.__name__}: {why}") from None
        return rest, puts

    def upgrade(self, call: InvocationCall) -> str:
        """Upgrade the state, and keep the entries that have moved out of it."""
        result = super().upgrade(call)
        self._finish(succeeded=True)
        return result
