"""The client for programs with an event loop."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from typing import Any, Self, TypeVar, Unpack, cast, overload

from ..calls import Calls
from ..durations import Duration
from ..entity import Entity, kind_of
from ..errors import Refused
from ..indexes.query import Page, Query, QueryOptions
from ..methods import Method
from ..observing.tracing import is_tracing
from ..values.jsontext import write
from .call import (
    Ack,
    Call,
    OnAck,
    OnWarning,
    answer_of,
    body_of,
    check_name,
    level_of,
    state_reader,
)
from .core import Core
from .idempotency import KeyedId, id_of_key
from .options import Options, Uncopied
from .pages import AsyncQueryWatch, OnWaiting
from .spans import traced
from .transactions import AsyncTransaction, Part, replies_of, transaction_body
from .watching import Heard, News, Sign, Watcher, Watching

E = TypeVar("E", bound=Entity)

_inherited: list[Core] = []
"""Kept for good in a forked child: collecting a loop would change the epoll set of the parent."""


class AsyncClient(Options):
    """The asyncio version of ``Client``.

    The client is bound to the first event loop that uses it and closes with that loop. Closing it
    explicitly is optional.
    """

    _core: Core | None = None
    _watching: Watching | None = None

    def __call__(
        self,
        kind: type[E],
        id: str,
        *,
        timeout: Duration | None = None,
        ack: Ack = "memory",
        on_ack: OnAck | None = None,
        on_warning: OnWarning | None = None,
        durable: bool = False,
        key: str | None = None,
        traceparent: str | None = None,
    ) -> type[E]:
        """Return an entity proxy: ``await troupe(Venue, "opera").book(seat=7)``.

        See ``Client``.
        """
        about, explicit = kind_of(kind), self._explicit_time(timeout)
        level = level_of(ack, durable=durable)

        async def call(method: Method, request: str) -> Any:
            body = body_of(f"{about.name}/{id}", method.name, request, level)
            time = explicit or self._default_time(method.terms)
            keyed = id_of_key(key, method.name, self._user)
            return method.read_reply(
                await self._call(body, time, on_ack, on_warning, keyed, traceparent)
            )

        return cast("type[E]", Calls(about, id, call))

    async def call(
        self,
        entity: str,
        method: str,
        arguments: object = None,
        *,
        timeout: Duration | None = None,
        ack: Ack = "memory",
        on_ack: OnAck | None = None,
        on_warning: OnWarning | None = None,
        durable: bool = False,
        key: str | None = None,
        traceparent: str | None = None,
    ) -> Any:
        """Call a method by name: ``await troupe.call("venue/opera", "book", {"seat": 7})``."""
        request = "" if arguments is None else write(arguments)
        body = body_of(entity, method, request, level_of(ack, durable=durable))
        keyed = id_of_key(key, method, self._user)
        return await self._call(body, self._time(timeout), on_ack, on_warning, keyed, traceparent)

    @overload
    async def get(
        self,
        kind: type[E],
        id: str,
        /,
        *,
        timeout: Duration | None = None,
        traceparent: str | None = None,
    ) -> E: ...
    @overload
    async def get(
        self, entity: str, /, *, timeout: Duration | None = None, traceparent: str | None = None
    ) -> Any: ...
    async def get(
        self,
        kind: type[E] | str,
        id: str | None = None,
        /,
        *,
        timeout: Duration | None = None,
        traceparent: str | None = None,
    ) -> Any:
        """Return an entity's state, like ``Client.get``: ``await troupe.get(Venue, "opera")``."""
        entity, read = state_reader(kind, id)
        return read(
            await self._call(
                body_of(entity, "$get", ""), self._time(timeout), traceparent=traceparent
            )
        )

    def transaction(
        self,
        *,
        timeout: Duration | None = None,
        on_warning: OnWarning | None = None,
        key: str | None = None,
        traceparent: str | None = None,
    ) -> AsyncTransaction:
        """Collect calls that take effect together or not at all, like ``Client.transaction``.

            async with troupe.transaction() as t:
                seat = t(Venue, "opera").book(seat=7)
                t(Wallet, "ann").take(cents=900)
            print(t.result(seat))

        The calls run when the block ends, so do not await them inside it.
        """
        time = self._time(timeout)

        async def run(parts: list[Part]) -> list[Any]:
            keyed = id_of_key(key, "$transaction", self._user, parts)
            with traced(transaction_body(parts), traceparent) as body:
                call = await self._send(body, time, keyed)
                return replies_of(call, len(parts), on_warning)

        return AsyncTransaction(run)

    async def _call(
        self,
        body: bytes,
        timeout: float,
        on_ack: OnAck | None = None,
        on_warning: OnWarning | None = None,
        keyed: KeyedId | None = None,
        traceparent: str | None = None,
    ) -> Any:
        if traceparent is None and not is_tracing():
            return answer_of(await self._send(body, timeout, keyed), on_ack, on_warning)
        with traced(body, traceparent) as sent:
            return answer_of(await self._send(sent, timeout, keyed), on_ack, on_warning)

    async def _send(self, body: bytes, timeout: float, keyed: KeyedId | None) -> Call:
        core = self._open()
        over: asyncio.Future[None] = core.loop.create_future()

        def end() -> None:
            if not over.done():
                over.set_result(None)

        call = Call(body, timeout, end, user=self._user, keyed=keyed)
        core.put(call)
        try:
            await over
        except asyncio.CancelledError:
            core.drop(call)
            raise
        return call

    def watch(
        self,
        topic: str,
        *,
        after: str = "",
        latest: bool = False,
        tasks: bool = False,
        views: bool = False,
    ) -> AsyncWatch:
        """Watch a topic: ``async for update in troupe.watch("chat:lobby"): …``. See ``Client``.

        ``async with troupe.watch("chat:lobby") as watch`` waits until the subscription is
        established.
        """
        check_name(topic, "a topic")
        core, watching = self._open_watching()
        return AsyncWatch(self, core, watching, topic, after, latest, self._user, tasks, views)

    def _open_watching(self) -> tuple[Core, Watching]:
        core = self._open()
        owner = self._owner or self
        if owner._watching is None:
            owner._watching = Watching(core)
        return core, owner._watching

    async def query(
        self,
        kind: type[Entity] | str,
        index: str,
        *,
        timeout: Duration | None = None,
        traceparent: str | None = None,
        **options: Unpack[QueryOptions],
    ) -> Page:
        """Return a page of an index, like ``Client.query``."""
        query = Query(kind, index, options)
        body = body_of(query.entity, query.name, query.request)
        return query.read_reply(
            await self._call(body, self._time(timeout), traceparent=traceparent)
        )

    def watch_query(
        self,
        kind: type[Entity] | str,
        index: str,
        *,
        on_waiting: OnWaiting = None,
        **options: Unpack[QueryOptions],
    ) -> AsyncQueryWatch:
        """Watch a query with ``async for``, like ``Client.watch_query``."""
        query = Query(kind, index, options)
        return AsyncQueryWatch(self, *self._open_watching(), query, self._user, on_waiting)

    async def close(self) -> None:
        """Cancel pending calls and close all watches."""
        self._closed = True
        self._leave_inherited()
        if self._watching is not None:
            self._watching.close()
        if self._core is not None:
            self._core.close()

    async def __aenter__(self) -> Self:
        """Return the client, which is closed at the end."""
        return self

    async def __aexit__(self, *_: object) -> None:
        """Close the client."""
        await self.close()

    def __del__(self) -> None:
        """Close the client."""
        self._leave_inherited()
        if self._core is not None:
            self._core.tell(self._core.close)

    def _open(self) -> Core:
        if self._owner is not None:
            return self._owner._open()
        if self._closed:
            raise RuntimeError("the client is closed")
        loop = asyncio.get_running_loop()
        self._leave_inherited()
        core = self._core
        if core is None or core.loop is not loop:
            if core is not None and not core.loop.is_closed():
                raise RuntimeError(
                    "this AsyncClient belongs to another event loop; open one for each loop, or use "
                    "Client, which threads may share"
                )
            core = self._core = Core(self._addresses, self._keys, loop.call_soon)
            self._watching = None
        return core

    def _leave_inherited(self) -> None:
        if self._core is not None and self._core.is_inherited:
            _inherited.append(self._core)
            self._core = self._watching = None


class AsyncWatch(AsyncIterator[News], Uncopied):
    """An iterator over a topic's updates. Ends when the watch or its client is closed."""

    def __init__(
        self,
        client: AsyncClient,
        core: Core,
        watching: Watching,
        topic: str,
        after: str,
        latest: bool,
        user: bytes,
        tasks: bool = False,
        views: bool = False,
    ) -> None:
        """Start the watch. Called by ``AsyncClient.watch``."""
        self._client = client  # which lives as long as this
        self._core = core
        self._heard: asyncio.Queue[Heard] = asyncio.Queue()
        self._watching = watching
        self._watcher = Watcher(
            topic, after, latest, self._heard.put_nowait, self._heard.qsize, user, tasks, views
        )
        self._first: Heard | None = None
        watching.add(self._watcher)

    async def __anext__(self) -> News:
        """Wait for the next update."""
        self._core.check_watch()
        heard, self._first = self._first, None
        while heard is None or heard is Sign.BEGUN:
            heard = await self._heard.get()
            if self._watcher.runs_low:
                self._watching.go_on(self._watcher)
        if isinstance(heard, News):
            return heard
        self._heard.put_nowait(Sign.OVER)  # for who asks again
        raise heard if isinstance(heard, Refused) else StopAsyncIteration

    def close(self) -> None:
        """Close the watch and wake any task that is waiting on it."""
        if not self._core.is_inherited:
            self._watching.remove(self._watcher)

    async def __aenter__(self) -> Self:
        """Wait until the watch has begun, and return it. It is closed at the end."""
        self._core.check_watch()
        if not self._watcher.token:
            self._first = await self._heard.get()
        return self

    async def __aexit__(self, *_: object) -> None:
        """Close the watch."""
        self.close()

    def __del__(self) -> None:
        """Close the watch."""
        self._core.tell(self._watching.remove, self._watcher)
