"""The client's core in a thread of its own, for programs without an event loop."""

from __future__ import annotations

import asyncio
import threading

from . import green
from .address import Address
from .call import Call, Unanswered
from .core import Core
from .idempotency import KeyedId
from .keys import Keys
from .watching import Watching

GRACE_S = 10.0
"""The core keeps deadlines. Who waits so much longer waits for a thread that has died."""


class CoreThread:
    """A thread with an event loop, a core, and its watches. It ends with the process."""

    core: Core
    watching: Watching
    _stopped: asyncio.Event

    def __init__(self, addresses: list[Address], keys: Keys) -> None:
        """Start it."""
        started = threading.Event()
        run = green.run if green.is_green() else asyncio.run
        self._thread = threading.Thread(
            target=lambda: run(self._serve(addresses, keys, started)),
            name="troupe-client",
            daemon=True,
        )
        self._thread.start()
        started.wait()

    async def _serve(self, addresses: list[Address], keys: Keys, started: threading.Event) -> None:
        self._stopped = asyncio.Event()
        self.core = Core(addresses, keys, asyncio.get_running_loop().call_soon_threadsafe)
        self.watching = Watching(self.core)
        started.set()
        await self._stopped.wait()
        self.watching.close()
        self.core.close()

    def call(self, body: bytes, timeout: float, user: bytes, keyed: KeyedId | None) -> Call:
        """Make a call, and wait until it is over."""
        over = threading.Lock()
        over.acquire()
        call = Call(body, timeout, over.release, user=user, keyed=keyed)
        try:
            self.core.put(call)
            if not over.acquire(timeout=timeout + GRACE_S):
                raise Unanswered("the client's thread has stopped", maybe_executed=True)
        except RuntimeError:
            raise RuntimeError("the client is closed") from None
        except BaseException:  # Ctrl-C, for instance
            self.core.tell(self.core.drop, call)
            raise
        return call

    def stop(self, *, wait: bool) -> None:
        """End everything that is under way, and the thread."""
        self.core.tell(self._stopped.set)
        if wait and not self.core.is_inherited and threading.current_thread() is not self._thread:
            self._thread.join(GRACE_S)
