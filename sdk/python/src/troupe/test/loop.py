"""An event loop in the time of a world, for tests of async methods.

``asyncio.sleep(60)`` takes as long as the world lets a minute pass, which is no time at all. Where a
method waits for the real world, for a socket or a thread, the loop waits as well: for as long as its
next timer would. Time also stands still while the thread of a blocking task runs.

The worlds of a thread share one asyncio loop, because a module-level HTTP client or lock stays bound
to the loop in which it was first used. Each world has its own clock, timers, tasks and connections.
"""

from __future__ import annotations

import asyncio
import os
import selectors
import threading
from collections import deque
from collections.abc import Callable, Collection, Coroutine, Generator
from contextlib import contextmanager
from selectors import SelectorKey
from typing import TYPE_CHECKING, Any, TypeVar, TypeVarTuple
from weakref import WeakKeyDictionary

from ..watchdog import at_breakpoint

if TYPE_CHECKING:
    from concurrent.futures import Executor
    from socket import socket

    Ts = TypeVarTuple("Ts")

T = TypeVar("T")
_OWN = 2  # descriptors that every such loop waits for: one to be woken by threads, and the world's
_ROUNDS_MAX = 100  # of the loop, for cancelled tasks to clean up
_BLOCKED_S = 60.0  # real time for which a blocking task may keep the world waiting
_local = threading.local()


class _Selector(selectors.PollSelector):
    """Tells when there is nothing left to do at the present time.

    Unlike epoll, poll has no state in the kernel that a forked child would share.
    """

    world: WorldLoop

    def select(self, timeout: float | None = None) -> list[tuple[SelectorKey, int]]:
        """Wait for descriptors, or for the world."""
        events = super().select(0)
        if events or (timeout is not None and timeout <= 0):
            return events
        if self.world.busy:
            events = super().select(_BLOCKED_S)
            if not events and not at_breakpoint():
                raise RuntimeError(
                    f"a task has blocked for {_BLOCKED_S:g} s of real time; "
                    "wait with t.sleep(), or replace the task with world.stub_task()"
                )
            return events
        if self.world.notify_settled():
            return []
        if self.world.threads or len(self.get_map()) > _OWN:
            limits = [limit for limit in (timeout, self.world.patience) if limit is not None]
            events = super().select(min(limits, default=None))
            if events:
                return events
        self.world.rest(timeout)
        return super().select(None)


class _SharedLoop(asyncio.SelectorEventLoop):
    """An event loop whose clock is that of the world that runs it."""

    _ready: deque[asyncio.Handle]
    _scheduled: list[asyncio.TimerHandle]
    _transports: dict[int, asyncio.Transport]

    def __init__(self) -> None:
        self.waits = _Selector()
        super().__init__(self.waits)
        self.pid = os.getpid()
        self._lock = threading.RLock()  # a world may be passed to another thread
        self.owners: WeakKeyDictionary[object, WorldLoop] = WeakKeyDictionary()
        self._clock_resolution = 0.0001  # times are whole ms, as floats have them
        self._wakeup = set(self.waits.get_map())

    def time(self) -> float:
        """Return the world's time, in seconds since 1970."""
        return self.waits.world.now

    @contextmanager
    def lent_to(self, world: WorldLoop) -> Generator[None]:
        """Use a world's clock and callbacks. The world owns whatever is begun meanwhile."""
        with self._lock:
            if self.is_running():
                raise RuntimeError("an entity method cannot use the test world")
            self.waits.world, self._ready, self._scheduled = world, world.ready, world.timers
            self.set_exception_handler(world.fail)
            try:
                yield
            finally:
                world.timers = self._scheduled  # asyncio replaces the list now and then
                for thing in *asyncio.all_tasks(self), *self._transports.values():
                    self.owners.setdefault(thing, world)
                for callback in self._callbacks():
                    self.owners.setdefault(callback, world)

    def cancel(self, world: WorldLoop) -> None:
        """Cancel a world's tasks, and abort its connections. Pools of connections open new ones."""
        for thing, owner in list(self.owners.items()):
            if owner is world and isinstance(thing, asyncio.Task):
                thing.cancel()
            elif owner is world and isinstance(thing, asyncio.Transport):
                thing.abort()

    def forget(self, world: WorldLoop) -> None:
        """Drop the callbacks that a world has left behind."""
        for callback, descriptor in self._callbacks().items():
            if self.owners.get(callback) is world and descriptor not in self._transports:
                self.remove_reader(descriptor)
                self.remove_writer(descriptor)
        self._ready.clear()
        self._scheduled.clear()
        self.owners = WeakKeyDictionary({k: v for k, v in self.owners.items() if v is not world})

    def _callbacks(self) -> dict[asyncio.Handle, int]:
        keys = [key for key in self.waits.get_map().values() if key.fd not in self._wakeup]
        return {callback: key.fd for key in keys for callback in key.data if callback is not None}

    def run_in_executor(
        self, executor: Executor | None, func: Callable[[*Ts], T], *args: *Ts
    ) -> asyncio.Future[T]:
        """Run a function in a thread."""
        future = super().run_in_executor(executor, func, *args)
        self.waits.world.threads.add(future)
        future.add_done_callback(self.waits.world.threads.discard)
        return future

    def __del__(self) -> None:
        """Close the loop without a warning: no world owns it."""
        if not self.is_running():
            self.close()


def _shared_loop() -> _SharedLoop:
    loop: _SharedLoop | None = getattr(_local, "loop", None)
    if loop is None or loop.pid != os.getpid() or loop.is_closed():
        loop = _local.loop = _SharedLoop()
    return _SharedLoop() if loop.is_running() else loop  # running: a method opens a world


class WorldLoop:
    """A world's share of the event loop."""

    def __init__(self, rest: Callable[[float | None], None], busy: Collection[object]) -> None:
        """Have ``rest`` told in how many seconds there will be something to do; None: it depends."""
        self.rest = rest
        self.busy = busy  # the blocking tasks whose threads run
        self.patience: float | None = None  # the longest wait for the real world, in seconds
        self.now = 0.0
        self._settled: asyncio.Future[None] | None = None
        self.ready: deque[asyncio.Handle] = deque()
        self.timers: list[asyncio.TimerHandle] = []
        self.threads: set[asyncio.Future[Any]] = set()  # results that methods wait for
        self._loop = _shared_loop()
        self._news: asyncio.Future[None] = self._loop.create_future()

    def run_until_complete(self, work: Coroutine[Any, Any, None]) -> None:
        """Run the loop in this world's time."""
        with self._loop.lent_to(self):
            self._loop.run_until_complete(work)

    async def readable(self, link: socket) -> None:
        """Wait until there is something to read.

        Raises what a task has raised that is no ``Exception``, such as that of ``pytest.fail``.
        """
        self._news = self._loop.create_future()
        self._loop.add_reader(link, self._wake)
        try:
            await self._news
        finally:
            self._loop.remove_reader(link)

    async def settle(self) -> None:
        """Wait until no callback is ready and no blocking task runs."""
        self._settled = self._loop.create_future()
        await self._settled

    def notify_settled(self) -> bool:
        """End ``settle``, and return whether it was waiting."""
        settled, self._settled = self._settled, None
        if settled is not None:
            settled.set_result(None)
        return settled is not None

    def _wake(self) -> None:
        if not self._news.done():
            self._news.set_result(None)

    def fail(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        """Handle an exception that has reached the loop."""
        error = context.get("exception")
        if error is None or isinstance(error, Exception) or self._news.done():
            loop.default_exception_handler(context)
        else:
            self._news.set_exception(error)

    def end(self, abort: Callable[[], None]) -> None:
        """Call ``abort``, and cancel what is not over."""
        loop = self._loop
        if loop.pid != os.getpid():
            return
        with loop.lent_to(self), apart():
            abort()
            loop.cancel(self)
            for _ in range(_ROUNDS_MAX):
                loop.call_soon(loop.stop)
                loop.run_forever()
                if not self.ready:
                    break
            loop.forget(self)


@contextmanager
def apart() -> Generator[None]:
    """Let a loop run within a step of another one, which is that of an async test."""
    outer = asyncio._get_running_loop()
    if outer is None:
        yield
        return
    task = asyncio.current_task(outer)
    if task is not None:
        asyncio._leave_task(outer, task)
    asyncio._set_running_loop(None)
    try:
        yield
    finally:
        asyncio._set_running_loop(outer)
        if task is not None:
            asyncio._enter_task(outer, task)
