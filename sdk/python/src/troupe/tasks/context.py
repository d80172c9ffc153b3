"""The first argument of a task's function."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine
from functools import partial
from threading import Event
from typing import TYPE_CHECKING, Any, Generic, TypeVar, Unpack, cast

from .. import limits
from ..callers import Caller
from ..calls import Calls, address
from ..durations import Duration, milliseconds, seconds
from ..entity import Entity, kind_of
from ..indexes.query import Page, Query, QueryOptions
from ..methods import Method
from ..values.jsontext import write
from ..values.tags import restore

if TYPE_CHECKING:
    from .attempt import Attempt

C = TypeVar("C", default=Any)
E = TypeVar("E", bound=Entity)


class TaskContext(Generic[C]):
    """The members that ``Task`` and ``BlockingTask`` share."""

    key: str
    """An identifier that is the same in all attempts. Use it as an idempotency key."""
    attempt: int
    """The number of this attempt, from 1."""
    label: str
    """The label given to ``start_task``."""
    entity: str
    """The name of the entity that started the task, such as ``chat/7``."""
    resumed: C | None
    """The last checkpoint of an earlier attempt, or ``None``."""

    def __init__(self, attempt: Attempt) -> None:
        """Describe an attempt. Called by the worker."""
        about = attempt.about
        self._attempt = attempt
        self.key, self.attempt, self.label = about.key, about.attempt, about.label
        self.entity = about.entity
        hint = attempt.task.checkpoints
        self.resumed = hint.read(restore(about.checkpoint)) if about.has_checkpoint else None

    @property
    def caller(self) -> Caller:
        """The caller of the method that started the task."""
        return self._attempt.caller

    @property
    def signal(self) -> Event:
        """An event for threads, set when the attempt is cancelled, times out or is lost."""
        return self._attempt.signal

    @property
    def log(self) -> logging.Logger:
        """A logger for the node's log that adds the names of the entity and the task."""
        return logging.getLogger(self._attempt.task.name)

    def emit(self, item: object) -> None:
        """Append an item to the output, which watchers see live. Any thread may call this."""
        self._attempt.emit(item)

    def _proxy(
        self,
        kind: type[Entity],
        id: str,
        timeout: Duration,
        run: Callable[[Callable[[], Coroutine[Any, Any, Any]]], Any],
    ) -> Calls:
        other = kind_of(kind)
        to = address(other.name, id)

        def leave(method: Method, request: str) -> Any:
            limits.check_size(request, limits.QUESTION_BYTES_MAX, "the request to", method.title)
            return run(partial(self._attempt.ask, to, method, request, milliseconds(timeout)))

        return Calls(other, id, leave)

    async def _query(self, query: Query, timeout: Duration) -> Page:
        to = f'"{query.kind}",{write(query.id)}'
        page: Page = await self._attempt.ask(to, query, query.request, milliseconds(timeout))
        return page


class Task(TaskContext[C]):
    """An attempt of an ``async`` task. Cancellation and timeouts raise ``asyncio.CancelledError``.

    Checkpoints are plain JSON, unless you give their type: ``t: Task[Progress]``.
    """

    async def checkpoint(self, value: C) -> None:
        """Commit a value and the output so far. A later attempt gets the value as ``resumed``."""
        await self._attempt.checkpoint(value)

    def ask(self, kind: type[E], id: str, *, timeout: Duration = 5) -> type[E]:
        """Call an entity: ``await t.ask(User, "ann").name()``. Each attempt calls it again."""
        return cast("type[E]", self._proxy(kind, id, timeout, lambda call: call()))

    async def query(
        self,
        kind: type[Entity] | str,
        index: str,
        *,
        timeout: Duration = 5,
        **options: Unpack[QueryOptions],
    ) -> Page:
        """Return a page of an index, like ``Client.query``. Its rule applies to ``caller``."""
        return await self._query(Query(kind, index, options), timeout)


class BlockingTask(TaskContext[C]):
    """An attempt of a plain ``def`` task, which runs in a thread and can use blocking libraries.

    A thread cannot be interrupted, so give network calls a timeout. After a cancellation or
    timeout, every method of this object raises ``asyncio.CancelledError``.
    """

    def checkpoint(self, value: C) -> None:
        """Commit a value and the output so far. A later attempt gets the value as ``resumed``."""
        self._attempt.block_on(partial(self._attempt.checkpoint, value))

    def ask(self, kind: type[E], id: str, *, timeout: Duration = 5) -> E:
        """Call an entity: ``t.ask(User, "ann").name()``. Each attempt calls it again."""
        return cast(E, self._proxy(kind, id, timeout, self._attempt.block_on))

    def query(
        self,
        kind: type[Entity] | str,
        index: str,
        *,
        timeout: Duration = 5,
        **options: Unpack[QueryOptions],
    ) -> Page:
        """Return a page of an index, like ``Client.query``. Its rule applies to ``caller``."""
        query = Query(kind, index, options)
        return cast(Page, self._attempt.block_on(partial(self._query, query, timeout)))

    def sleep(self, duration: Duration) -> None:
        """Wait. Unlike ``time.sleep``, this can be cancelled, and uses virtual time in tests."""
        self._attempt.block_on(partial(asyncio.sleep, seconds(duration)))
