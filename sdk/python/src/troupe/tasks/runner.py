"""Serves the connection for tasks (docs/reference/worker-protocol.md#tasks)."""

from __future__ import annotations

import asyncio
import threading
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from itertools import groupby
from operator import itemgetter
from threading import Event
from typing import Any

from ..connection import Closed, Connection
from ..frames import Cancel, Message, Run, Runs, Saved
from ..logs import to_node
from ..session import Session, messages_of
from ..watchdog import watched
from .attempt import Attempt
from .definition import TaskFunction
from .threads import Threads

_CLEANUP_S = 2.0  # for aborted attempts, after the connection has ended


class Runner(Session):
    """Starts and aborts attempts, and sends their messages in order."""

    _loop: asyncio.AbstractEventLoop
    _thread: int  # of the loop

    def __init__(
        self,
        about: Mapping[str, Any],
        tasks: Mapping[str, TaskFunction[..., Any]],
        node: Connection,
    ) -> None:
        """Serve these tasks. ``about`` is what ``hello`` says of the program."""
        super().__init__({**about, "tasks": [task.declaration for task in tasks.values()]}, node)
        self.tasks = dict(tasks)
        self.attempts: dict[int, Attempt] = {}
        self.threads = Threads()
        self.faults: tuple[type[BaseException], ...] = (BaseException,)  # as in Errands
        self.ended = Event()
        self._outbox: deque[tuple[str, str]] = deque()
        self._flushes = False

    def run(self) -> None:
        """Serve as the process's only connection."""
        with watched(self.node), to_node(self.node):
            asyncio.run(self.serve())

    async def serve(self) -> None:
        """Serve until the connection ends, and abort the attempts that are left."""
        try:
            with suppress(Closed):
                await self.listen()
        finally:
            self.close()
            if self.attempts:
                await asyncio.wait([a.work for a in self.attempts.values()], timeout=_CLEANUP_S)
            self.ended.set()

    def close(self) -> None:
        """Abort all attempts."""
        for attempt in self.attempts.values():
            attempt.abort()
        self.threads.close()

    def leave(self) -> None:
        """Ask for no more attempts, and block until the running ones have finished."""
        self.tell("leave")
        self.ended.wait()

    def handle(self, message: Message) -> None:
        """Handle a message from the node."""
        if isinstance(message, Runs):
            self._loop, self._thread = asyncio.get_running_loop(), threading.get_ident()
            for run in message.runs:
                self._start(run)
        elif isinstance(message, (Saved, Cancel)):
            for attempt in filter(None, map(self.attempts.get, message.numbers)):
                (attempt.confirm if isinstance(message, Saved) else attempt.abort)()
        else:
            super().handle(message)
        if self.is_dismissed:
            self._flush()

    def _start(self, run: Run) -> None:
        def forget(work: asyncio.Task[None]) -> None:
            del self.attempts[run.number]
            if not work.cancelled():
                work.result()  # raises what is not among `faults`

        attempt = self.attempts[run.number] = Attempt(self, self.tasks[run.name], run)
        attempt.work.add_done_callback(forget)

    def signal_for(self, attempt: Attempt) -> Event:
        """Return the event that tells an attempt's threads of an abort."""
        return Event()

    def call_soon(self, callback: Callable[[], None]) -> None:
        """Have the loop call a function. Any thread may call this."""
        if threading.get_ident() == self._thread:  # looked up late, because gevent patches it
            self._loop.call_soon(callback)
        else:
            self._loop.call_soon_threadsafe(callback)

    def post(self, name: str, element: str) -> None:
        """Send an element of a message in the loop's next round. Any thread may call this."""
        self._outbox.append((name, element))
        if not self._flushes:
            self._flushes = True
            self.call_soon(self._flush)

    def _flush(self) -> None:
        self._flushes = False
        posted = [self._outbox.popleft() for _ in range(len(self._outbox))]
        messages: list[str] = []
        for name, group in groupby(posted, itemgetter(0)):
            messages += messages_of(name, [element for _, element in group])
        with suppress(OSError):  # `listen` notices that the node has gone
            if messages:
                self.node.send(*messages)
            if self.is_dismissed and all(attempt.is_over for attempt in self.attempts.values()):
                self.node.end()
