"""The results of ``watch_query``: the views of a query's topic. Only the newest one is kept."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any, Self, TypeAlias

from ..errors import Refused
from ..indexes.query import Page, Query
from .core import Core
from .options import Uncopied
from .thread import CoreThread
from .watching import Heard, News, Sign, Watcher, Watching

OnWaiting: TypeAlias = Callable[[str], object] | None


class _Newest:
    """The unread page, or the end of the watch. The client's loop writes it, and a reader takes it."""

    def __init__(self, changed: threading.Event | asyncio.Event, on_waiting: OnWaiting) -> None:
        self._on_waiting = on_waiting
        self._reason = ""  # for which the node waits, until it is reported or a page follows
        self._changed = changed
        self._lock = threading.Lock()
        self._page: Any = None
        self._end: Refused | Sign | None = None

    def hear(self, heard: Heard) -> None:
        with self._lock:
            if isinstance(heard, News):
                if heard.now:
                    self._page, self._reason = heard.now, ""
            elif heard is not Sign.BEGUN:
                self._end = heard
            self._changed.set()

    def hear_waiting(self, reason: str) -> None:
        with self._lock:
            self._reason = reason
            self._changed.set()

    def take(self, stop: type[Exception]) -> Any:
        """Return the unread page, or None. At the end, raises a refusal once, and then ``stop``."""
        with self._lock:
            if self._end is not None:
                end, self._end = self._end, Sign.OVER
                raise end if isinstance(end, Refused) else stop
            page, self._page = self._page, None
            if page is not None:
                return page
            reason, self._reason = self._reason, ""
            self._changed.clear()
        if reason and self._on_waiting:
            self._on_waiting(reason)
        return None


class _Pages(Uncopied):
    def __init__(
        self,
        client: object,
        core: Core,
        watching: Watching,
        query: Query,
        user: bytes,
        newest: _Newest,
    ) -> None:
        self._client = client  # which lives as long as this
        self._core, self._watching, self._query, self._newest = core, watching, query, newest
        self._watcher = Watcher(query.topic, "", False, newest.hear, lambda: 0, user, views=True)
        self._watcher.on_waiting = newest.hear_waiting

    def close(self) -> None:
        """Close the watch, and wake a reader that is waiting on it."""
        self._core.tell(self._watching.remove, self._watcher)

    def __del__(self) -> None:
        self.close()


class QueryWatch(_Pages, Iterator[Page]):
    """An iterator over the changing page of a query. A slow reader gets only the newest page.

    It ends when its ``close()`` or that of its client is called.
    """

    def __init__(
        self, client: object, thread: CoreThread, query: Query, user: bytes, on_waiting: OnWaiting
    ) -> None:
        """Start the watch. Called by ``Client.watch_query``."""
        self._changed = threading.Event()
        super().__init__(
            client, thread.core, thread.watching, query, user, _Newest(self._changed, on_waiting)
        )
        thread.core.tell(thread.watching.add, self._watcher)

    def __next__(self) -> Page:
        """Wait for the next page."""
        self._core.check_watch()
        while (page := self._newest.take(StopIteration)) is None:
            self._changed.wait()
        return self._query.read_reply(page)

    def __enter__(self) -> Self:
        """Return the watch, which is closed at the end."""
        return self

    def __exit__(self, *_: object) -> None:
        """Close the watch."""
        self.close()


class AsyncQueryWatch(_Pages, AsyncIterator[Page]):
    """The asyncio version of ``QueryWatch``."""

    def __init__(
        self,
        client: object,
        core: Core,
        watching: Watching,
        query: Query,
        user: bytes,
        on_waiting: OnWaiting,
    ) -> None:
        """Start the watch. Called by ``AsyncClient.watch_query``."""
        self._changed = asyncio.Event()
        super().__init__(client, core, watching, query, user, _Newest(self._changed, on_waiting))
        watching.add(self._watcher)

    async def __anext__(self) -> Page:
        """Wait for the next page."""
        self._core.check_watch()
        while (page := self._newest.take(StopAsyncIteration)) is None:
            await self._changed.wait()
        return self._query.read_reply(page)

    async def __aenter__(self) -> Self:
        """Return the watch, which is closed at the end."""
        return self

    async def __aexit__(self, *_: object) -> None:
        """Close the watch."""
        self.close()
