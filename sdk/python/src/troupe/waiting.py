"""Async methods: many run side by side, and each has a time limit."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Awaitable, Callable, Coroutine, Generator
from typing import Any

from .debugging import pauses
from .durations import seconds
from .faults import TookTooLong
from .forks import exit_child
from .frames import Invocation
from .invocations import Invocations
from .turn import Turn


class Steps(Coroutine[Any, Any, str]):
    """An invocation with async methods, as a coroutine for asyncio.

    Between its steps those of others run. So before each one the thread's ``turn`` is set to that of
    this invocation: who writes to the log then, or hangs, is known.
    """

    def __init__(
        self,
        invocations: Invocations,
        invocation: Invocation,
        admit: Callable[[int], bool],
        answer: Callable[[int, str], None],
    ) -> None:
        """Prepare the invocation. Its answer is empty if ``admit`` refuses it at the first step.

        ``answer`` gets the answer at once, because a blocking method can delay the task's callbacks.
        """
        self._answer = answer
        self._admit: Callable[[int], bool] | None = admit
        self._number = invocation.number
        self._invocations = invocations
        self._work = invocations.run_side_by_side(invocation)
        self._turn: Turn | None = None

    def send(self, value: Any) -> Any:
        """Go on with a value."""
        if self._admit is not None:
            admit, self._admit = self._admit, None
            if not admit(self._number):
                self._work.close()
                raise StopIteration("")
        self._invocations.turn = self._turn
        try:
            return self._work.send(value)
        except StopIteration as end:
            self._answer(self._number, end.value)
            raise
        finally:
            self._turn, self._invocations.turn = self._invocations.turn, None

    def throw(self, *error: Any) -> Any:
        """Go on with an exception."""
        self._invocations.turn = self._turn
        try:
            return self._work.throw(*error)
        finally:
            self._turn, self._invocations.turn = self._invocations.turn, None

    def close(self) -> None:
        """End the invocation without an answer."""
        self._work.close()

    def __await__(self) -> Generator[Any, Any, str]:
        """Await the answer."""
        return self._work.__await__()


async def in_time(turn: Turn, work: Awaitable[Any]) -> Any:
    """Await what an async method returns. Raises TookTooLong in the method when its time is over."""
    task = asyncio.current_task()
    assert task is not None
    late, pid = False, os.getpid()
    loop, timeout = asyncio.get_running_loop(), seconds(turn.method.terms.timeout)
    timer: asyncio.TimerHandle

    def end() -> None:
        nonlocal late, timer
        if (left := timeout - pauses.seconds_ago()) > 0:
            timer = loop.call_later(left, end)
            return
        late = True
        if turn.observation is not None:
            turn.observation.is_late = True
        task.cancel()

    timer = loop.call_later(timeout, end)
    try:
        return await work
    except asyncio.CancelledError as cancelled:
        if not late:
            raise
        raise TookTooLong from cancelled
    finally:
        if late:
            task.uncancel()
        if os.getpid() != pid:
            exit_child()
        timer.cancel()
