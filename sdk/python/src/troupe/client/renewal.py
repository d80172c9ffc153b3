"""Keeps a token fresh: a function is asked for one before the last ends, or when it is refused.

Nothing runs while nobody needs a token. The function is asked once at a time, with a pause in
between that grows while it fails. Times are those of the wall clock, which goes on while a machine
sleeps; only differences count.
"""

from __future__ import annotations

import asyncio
import base64
import concurrent.futures
import inspect
import json
import math
import re
import threading
import time
from collections.abc import Callable

from ..errors import Refused
from .keys import Keys, TokenFunction, check_token

PATIENCE_S = 10.0
PAUSE_S, PAUSE_MAX_S = 0.25, 5.0
EARLY_MAX_S = 60.0
"""A token is renewed when a quarter of its time is left, and no earlier than so long before its end."""

_NOT_RETURNED = "the token function has not returned yet"


def time_left_of(token: bytes) -> float:
    """Return how many seconds a signed token that has just come lasts at most; inf: unknown."""
    try:
        claims = json.loads(base64.urlsafe_b64decode(token.split(b".")[1] + b"=="))
        end = float(claims["exp"])
        # The clock may be wrong by hours, so it can only shorten the lifetime: of a cached token.
        spans = (end - time.time(), end - float(claims.get("iat", end)))
    except ValueError, LookupError, TypeError, OverflowError:
        return math.inf
    return min((span for span in spans if span > 0), default=math.inf)


class Renewal:
    """Keeps ``keys.token`` fresh, in one event loop."""

    def __init__(
        self, keys: Keys, ask: TokenFunction, on_done: Callable[[Refused | None], None]
    ) -> None:
        """Prepare. ``on_done`` follows each question, with the ``Refused`` that ``ask`` raised."""
        self.why = _NOT_RETURNED
        """Why there is no token, for who cannot wait any longer."""
        self._keys = keys
        self._ask = ask
        self._on_done = on_done
        self._loop = asyncio.get_running_loop()
        self._task: asyncio.Task[None] | None = None
        self._due_at = self._ends_at = 0.0
        self._asked_at = -math.inf  # by the loop's clock
        self._pause = PAUSE_S

    @property
    def has_token(self) -> bool:
        """Say whether the token can be used."""
        return time.time() < self._ends_at

    def look(self) -> None:
        """Ask for a new token, if it is time."""
        if self._task is None and time.time() >= self._due_at:
            self._task = self._loop.create_task(self._run())

    def refuse(self) -> None:
        """Note that a node has refused the token."""
        self._due_at = self._ends_at = 0.0

    def close(self) -> None:
        """Wait for the function no longer."""
        if self._task is not None:
            self._task.cancel()

    async def _run(self) -> None:
        await asyncio.sleep(max(0.0, self._asked_at + self._pause - self._loop.time()))
        refusal: Refused | None = None
        try:
            self._take(await self._fetch_in_time())
            self.why, self._pause = _NOT_RETURNED, PAUSE_S
        except Exception as error:  # noqa: BLE001  # the application's, whatever it is
            text = re.sub(r"eyJ[\w.-]+", "(a token)", f"{type(error).__name__}: {error}")
            self.why = f"the token function failed: {text}"
            self._pause = min(2 * self._pause, PAUSE_MAX_S)
            if isinstance(error, Refused) and error.status != "UNAVAILABLE":
                refusal = error
        self._asked_at, self._task = self._loop.time(), None
        self._on_done(refusal)

    async def _fetch_in_time(self) -> bytes:
        fetch = self._loop.create_task(self._fetch())
        try:
            await asyncio.wait([fetch], timeout=PATIENCE_S)
            if not fetch.done() or fetch.cancelled():
                raise TimeoutError(f"it did not return within {PATIENCE_S:g} s")
            return fetch.result()
        finally:
            fetch.cancel()

    async def _fetch(self) -> bytes:
        is_async = inspect.iscoroutinefunction(self._ask)
        given = self._ask() if is_async else await asyncio.wrap_future(_in_thread(self._ask))
        return check_token(await given if inspect.isawaitable(given) else given)

    def _take(self, token: bytes) -> None:
        now = time.time()
        is_same = token == self._keys.token and self._ends_at > 0
        self._keys.token = token
        # A token that seems to have ended is tried all the same: the nodes decide.
        left = max(self._ends_at - now if is_same else time_left_of(token), PAUSE_S)
        self._ends_at = now + left
        self._due_at = self._ends_at - min(left / 4, EARLY_MAX_S)


def _in_thread(function: Callable[[], object]) -> concurrent.futures.Future[object]:
    """Run a function that may block. A pool's thread that hangs would keep the process from ending."""
    future: concurrent.futures.Future[object] = concurrent.futures.Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(function())
        except StopIteration:  # which no future of a loop takes
            future.set_exception(RuntimeError("StopIteration"))
        except Exception as error:  # noqa: BLE001  # goes to who waits
            future.set_exception(error)

    threading.Thread(target=run, name="troupe-token", daemon=True).start()
    return future
