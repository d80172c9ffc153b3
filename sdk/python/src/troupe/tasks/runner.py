"""Serves the connection for tasks (docs/reference/worker-protocol.md#tasks)."""

from __future__ import annotations

import asyncio
import os
import sys
import threading
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from itertools import groupby
from operator import itemgetter
from threading import Event
from typing import Any

from ..checking import check_task
from ..connection import Closed, Connection
from ..frames import Cancel, Check, Exit, Message, Overdue, Run, Runs, Saved, Spare
from ..logs import to_node
from ..observing.tracing import flush_spans
from ..session import Session, messages_of
from ..watchdog import watched
from . import offloaded
from .attempt import Attempt
from .definition import TaskFunction
from .threads import Threads

_CLEANUP_S = 2.0  # for aborted attempts, before the process exits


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
        declarations = [task.declaration for task in tasks.values()]
        super().__init__({**about, "finishes": True, "overdue": True, "tasks": declarations}, node)
        self.on_spare: Callable[[], None] = lambda: None
        self.on_first_attempt: Callable[[], None] = lambda: None
        self._has_worked = False
        self.tasks = dict(tasks)
        self.attempts: dict[int, Attempt] = {}
        self.threads = Threads()
        self.faults: tuple[type[BaseException], ...] = (BaseException,)  # as in Invocations
        self.ended = Event()
        self._outbox: deque[tuple[str, str]] = deque()
        self._flushes = False
        self._asking, self._has_asked = threading.Lock(), False
        self._cleanup: asyncio.TimerHandle | None = None

    def run(self) -> None:
        """Serve as the process's only connection."""
        with watched(self.node), to_node(self.node):
            asyncio.run(self.serve())

    async def serve(self) -> None:
        """Serve until the connection ends, and abort the attempts that are left."""
        loop = asyncio.get_running_loop()
        loop.set_default_executor(offloaded.Executor(thread_name_prefix="asyncio"))
        try:
            with suppress(Closed):
                await self.listen()
        finally:
            self.close()
            if self.attempts and self._cleanup is None:
                await asyncio.wait([a.work for a in self.attempts.values()], timeout=_CLEANUP_S)
            self.ended.set()

    def close(self) -> None:
        """Abort all attempts. They send no `finish`, so that the node counts them as lost."""
        for attempt in self.attempts.values():
            attempt.has_finished = True
            attempt.abort()
        self.threads.close()

    def leave(self) -> None:
        """Ask for no more attempts, and block until the running ones have finished."""
        self.ask_to_leave()
        self.ended.wait()

    def ask_to_leave(self) -> None:
        """Ask for no more attempts, once. Any thread may call this."""
        with self._asking:
            if not self._has_asked:
                self.tell("leave")
            self._has_asked = True

    def handle(self, message: Message) -> None:
        """Handle a message from the node."""
        if isinstance(message, Runs):
            self._loop, self._thread = asyncio.get_running_loop(), threading.get_ident()
            if not self._has_worked:
                self._has_worked = True
                self.on_first_attempt()
            for run in message.runs:
                self._start(run)
        elif isinstance(message, (Saved, Cancel)):
            for attempt in filter(None, map(self.attempts.get, message.numbers)):
                (attempt.confirm if isinstance(message, Saved) else attempt.abort)()
        elif isinstance(message, Overdue):
            for attempt in filter(None, map(self.attempts.get, message.numbers)):
                attempt.time_out()
        elif isinstance(message, Exit):
            self._exit(message.numbers)
        elif isinstance(message, Check):
            self.tell("checked", *check_task(self.tasks[message.name], message))
        elif isinstance(message, Spare):
            self.on_spare()
        else:
            super().handle(message)
        if self.is_dismissed:
            self._flush()

    def _exit(self, numbers: list[int]) -> None:
        """End the process, as nothing else stops these attempts. A dismissed worker ends anyway."""
        if self.is_dismissed:
            return
        names = ", ".join({self.attempts[n].task.name for n in numbers if n in self.attempts})
        text = f"troupe: exiting, because an aborted task does not stop: {names}"
        print(f"{text}; give its blocking calls a timeout", file=sys.stderr, flush=True)
        flush_spans()
        os._exit(1)

    def _start(self, run: Run) -> None:
        def forget(work: asyncio.Task[None]) -> None:
            del self.attempts[run.number]
            attempt.finish('"CANCELLED","the attempt was aborted"')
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
            self._close_connection()

    def _close_connection(self) -> None:
        """Close after the aborted attempts' cleanup, because the node then frees their slots."""
        if all(attempt.has_finished for attempt in self.attempts.values()):
            self.abort()
        elif self._cleanup is None:
            self._cleanup = self._loop.call_later(_CLEANUP_S, self.abort)
