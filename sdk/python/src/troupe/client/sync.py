"""The client that waits."""

from __future__ import annotations

import os
import queue
import threading
import weakref
from collections.abc import Iterator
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
    OnAck,
    OnWarning,
    Unanswered,
    answer_of,
    body_of,
    check_name,
    level_of,
    state_reader,
)
from .green import is_green
from .idempotency import KeyedId, id_of_key
from .options import Options, Uncopied
from .pages import OnWaiting, QueryWatch
from .spans import traced
from .thread import CoreThread
from .transactions import Part, Transaction, replies_of, transaction_body
from .watching import Heard, News, Sign, Watcher

E = TypeVar("E", bound=Entity)

_locks: dict[int, threading.Lock] = {}


def _lock() -> threading.Lock:
    """Return this process's lock for starting and closing clients.

    An inherited lock may be held forever, and one made at import may predate gevent's patches.
    """
    return _locks.setdefault(os.getpid(), threading.Lock())


class Client(Options):
    """A blocking cluster client.

    Create one for the whole program. It is thread-safe, and closing it is optional.
    """

    _thread: CoreThread | None = None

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
    ) -> E:
        """Return a proxy for calling an entity: ``troupe(Venue, "opera").book(seat=7)``.

        Automatic retries take effect at most once. A failed call raises ``Refused`` if a node
        returned an error, or ``Unanswered`` if no reply arrived.

        :param ack: the minimum ack level: ``"durable"`` waits for the database commit, and so
            does ``"replica"``
        :param on_ack: called with the ack level that each successful call reached
        :param on_warning: called with a successful call's warning, such as ``"rows refused: …"``
            from a mapped SQL table. By default, it goes to the logger ``troupe.client``
        :param durable: the same as ``ack="durable"``
        :param key: an idempotency key of 1 to 255 bytes. Calls of one method of one entity with the
            same key take effect once, even from different processes or over HTTP, as long as the
            entity remembers the reply. Create a new proxy for each key
        :param traceparent: the W3C trace context of the calls. An invalid one is ignored. The
            default is the current OpenTelemetry span
        """
        about, explicit = kind_of(kind), self._explicit_time(timeout)
        level = level_of(ack, durable=durable)

        def call(method: Method, request: str) -> Any:
            body = body_of(f"{about.name}/{id}", method.name, request, level)
            time = explicit or self._default_time(method.terms)
            keyed = id_of_key(key, method.name, self._user)
            return method.read_reply(self._call(body, time, on_ack, on_warning, keyed, traceparent))

        return cast("E", Calls(about, id, call))

    def call(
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
        """Call a method by name: ``troupe.call("venue/opera", "book", {"seat": 7})``."""
        request = "" if arguments is None else write(arguments)
        body = body_of(entity, method, request, level_of(ack, durable=durable))
        keyed = id_of_key(key, method, self._user)
        return self._call(body, self._time(timeout), on_ack, on_warning, keyed, traceparent)

    @overload
    def get(
        self,
        kind: type[E],
        id: str,
        /,
        *,
        timeout: Duration | None = None,
        traceparent: str | None = None,
    ) -> E: ...
    @overload
    def get(
        self, entity: str, /, *, timeout: Duration | None = None, traceparent: str | None = None
    ) -> Any: ...
    def get(
        self,
        kind: type[E] | str,
        id: str | None = None,
        /,
        *,
        timeout: Duration | None = None,
        traceparent: str | None = None,
    ) -> Any:
        """Return an entity's state: ``troupe.get(Venue, "opera").booked``.

        Given a name, as in ``troupe.get("venue/opera")``, returns plain JSON values. No entity
        method runs. Raises ``NotFound`` if the entity has never had a state.
        """
        entity, read = state_reader(kind, id)
        return read(
            self._call(body_of(entity, "$get", ""), self._time(timeout), traceparent=traceparent)
        )

    def transaction(
        self,
        *,
        timeout: Duration | None = None,
        on_warning: OnWarning | None = None,
        key: str | None = None,
        traceparent: str | None = None,
    ) -> Transaction:
        """Collect calls to up to 16 entities, which take effect together or not at all.

            with troupe.transaction() as t:
                seat = t(Venue, "opera").book(seat=7)
                t(Wallet, "ann").take(cents=900)
            print(t.result(seat))

        The calls run when the block ends, and are durable. If the block raises, nothing is sent.
        If an entity refuses, the ``with`` statement raises that error, and its ``refused_by`` names
        the entity. Reads in one transaction see the same moment. ``key`` is an idempotency key, as for
        a call.
        """
        time = self._time(timeout)

        def run(parts: list[Part]) -> list[Any]:
            keyed = id_of_key(key, "$transaction", self._user, parts)
            with traced(transaction_body(parts), traceparent) as body:
                call = self._open().call(body, time, self._user, keyed)
                return replies_of(call, len(parts), on_warning)

        return Transaction(run)

    def _call(
        self,
        body: bytes,
        timeout: float,
        on_ack: OnAck | None = None,
        on_warning: OnWarning | None = None,
        keyed: KeyedId | None = None,
        traceparent: str | None = None,
    ) -> Any:
        if traceparent is None and not is_tracing():
            return answer_of(
                self._open().call(body, timeout, self._user, keyed), on_ack, on_warning
            )
        with traced(body, traceparent) as sent:
            return answer_of(
                self._open().call(sent, timeout, self._user, keyed), on_ack, on_warning
            )

    def watch(
        self,
        topic: str,
        *,
        after: str = "",
        latest: bool = False,
        tasks: bool = False,
        views: bool = False,
    ) -> Watch:
        """Watch a topic until closed: ``for update in troupe.watch("chat:lobby"): …``.

        Returns once the subscription is established. The watch yields the entity's view first, if
        it has one, and then events in order. Gaps are reported in ``missed``. Pass an update's
        token as ``after`` to resume from it. With ``latest``, only the last of several events that
        arrive together is delivered. With ``tasks``, the watch also yields the live output of the
        entity's tasks, beginning with what they have emitted so far. With ``views``, it yields the
        view whenever that changes.
        """
        check_name(topic, "a topic")
        return Watch(
            self, self._open(), topic, after, latest, self._timeout, self._user, tasks, views
        )

    def query(
        self,
        kind: type[Entity] | str,
        index: str,
        *,
        timeout: Duration | None = None,
        traceparent: str | None = None,
        **options: Unpack[QueryOptions],
    ) -> Page:
        """Return a page of an index: ``troupe.query(Gig, "by_city", eq="berlin", limit=20)``.

        The page includes every change whose durable reply came before, and loads no entity. See
        ``QueryOptions`` for the options.
        """
        query = Query(kind, index, options)
        body = body_of(query.entity, query.name, query.request)
        return query.read_reply(self._call(body, self._time(timeout), traceparent=traceparent))

    def watch_query(
        self,
        kind: type[Entity] | str,
        index: str,
        *,
        on_waiting: OnWaiting = None,
        **options: Unpack[QueryOptions],
    ) -> QueryWatch:
        """Watch a query: ``for page in troupe.watch_query(Gig, "by_city", eq="berlin"): …``.

        Yields the current page, and then the whole page whenever it changes. The loop raises
        ``Refused`` if the query is invalid, or if access is denied or revoked.

        :param on_waiting: called in the loop with a reason if the node cannot keep the page
            current, as while the index is being built. A page follows when it can
        """
        return QueryWatch(self, self._open(), Query(kind, index, options), self._user, on_waiting)

    def close(self) -> None:
        """Cancel pending calls and close all watches."""
        if self._owner is not None:
            return
        with _lock():
            self._closed = True
        if self._thread is not None:
            self._thread.stop(wait=True)

    def __enter__(self) -> Self:
        """Return the client, which is closed at the end."""
        return self

    def __exit__(self, *_: object) -> None:
        """Close the client."""
        self.close()

    def _open(self) -> CoreThread:
        if self._owner is not None:
            return self._owner._open()
        thread = self._thread
        if thread is not None and not self._closed and not thread.core.is_inherited:
            return thread
        with _lock():
            if self._closed:
                raise RuntimeError("the client is closed")
            if self._thread is None or self._thread.core.is_inherited:
                self._thread = CoreThread(self._addresses, self._keys)
                # A finalizer may run in any greenlet, also in the hub, which must not wait.
                weakref.finalize(self, self._thread.stop, wait=not is_green())
            return self._thread


class Watch(Iterator[News], Uncopied):
    """An iterator over a topic's updates. Ends when the watch or its client is closed."""

    def __init__(
        self,
        client: Client,
        thread: CoreThread,
        topic: str,
        after: str,
        latest: bool,
        timeout: float,
        user: bytes,
        tasks: bool = False,
        views: bool = False,
    ) -> None:
        """Start the watch. Called by ``Client.watch``."""
        self._client = client  # which lives as long as this
        self._thread = thread
        # SimpleQueue is faster, but eventlet does not patch it.
        self._heard: queue.Queue[Heard] | queue.SimpleQueue[Heard] = (
            queue.Queue() if is_green() else queue.SimpleQueue()
        )
        self._watcher = Watcher(
            topic, after, latest, self._heard.put, self._heard.qsize, user, tasks, views
        )
        self._first: Heard | None = None
        thread.core.tell(thread.watching.add, self._watcher)
        if not after:
            try:
                self._first = self._heard.get(timeout=timeout)
            except BaseException as error:
                self.close()
                if isinstance(error, queue.Empty):
                    why = thread.core.why_no_node()
                    raise Unanswered(f"cannot start watching {topic}: {why}") from None
                raise

    def __next__(self) -> News:
        """Wait for the next update."""
        self._thread.core.check_watch()
        heard, self._first = self._first, None
        while heard is None or heard is Sign.BEGUN:
            heard = self._heard.get()
            if self._watcher.runs_low:
                self._thread.core.tell(self._thread.watching.go_on, self._watcher)
        if isinstance(heard, News):
            return heard
        self._heard.put(Sign.OVER)  # for who asks again
        raise heard if isinstance(heard, Refused) else StopIteration

    def close(self) -> None:
        """Close the watch and wake any thread that is waiting on it."""
        self._thread.core.tell(self._thread.watching.remove, self._watcher)

    def __enter__(self) -> Self:
        """Return the watch, which is closed at the end."""
        return self

    def __exit__(self, *_: object) -> None:
        """Close the watch."""
        self.close()

    def __del__(self) -> None:
        """Close the watch."""
        if hasattr(self, "_watcher"):
            self.close()
