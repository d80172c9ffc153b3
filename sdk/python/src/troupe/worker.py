"""The worker: takes invocations from a node, and answers them.

A program without async methods reads, runs and answers in one loop, with two system calls for each
frame of invocations. Otherwise the same is done in asyncio's loop. Invocations that wait for
something are tasks there; all others still run at once.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Mapping
from contextlib import suppress
from functools import partial
from threading import Lock
from typing import Any

from .connection import Closed, Connection
from .declining import Starts
from .frames import Cancel, Declined, Do, Invocation, Message, Page, page_of
from .invocations import Invocations
from .kinds import Kind
from .logs import send_unfinished, to_node, unfinished
from .methods import Method
from .observing.current import serving
from .observing.tracing import is_tracing
from .policy.passing import passed_roles
from .session import Session, messages_of
from .turn import Turn
from .values.jsontext import write
from .waiting import Steps, in_time
from .watchdog import watched

_QUIET = 0.2  # s without invocations, after which none is on its way any more


class Worker(Session):
    """Serves the connection for kinds."""

    def __init__(
        self, about: Mapping[str, Any], kinds: Mapping[str, Kind], node: Connection
    ) -> None:
        """Serve these kinds. ``about`` is what ``hello`` says of the program."""
        described = [kind.describe() for kind in kinds.values()]
        super().__init__({**about, "room": True, "kinds": described}, node)
        self.invocations = Invocations(kinds, self._ask, in_time, self._read)
        self.invocations.host.is_ending = lambda: self.is_loop_ending
        self._tasks: dict[int, asyncio.Task[str]] = {}  # invocations that wait for something
        self._calls: list[str] = []  # to other entities; they leave with the next flush
        self._answers: list[str] = []  # so do these, to invocations
        self._reads: list[str] = []  # of entries; only the main thread sends them
        self._starts = Starts()
        self._has_queued = False  # invocations wait for the next round of asyncio's loop
        self._flushes = False  # soon
        self._gathers = Lock()  # held by who takes something out of these lists
        self._may_wait = any(kind.waits for kind in kinds.values())
        self._heard = 0.0  # when the last message came

    def run(self) -> None:
        """Work until the node wants no more. Raises TurnedAway, NodeTooOld or OSError."""
        with (
            watched(self.node, self.invocations, self._send, self._decline),
            to_node(self.node),
            suppress(Closed),
        ):
            if self._may_wait:
                asyncio.run(self._work_side_by_side())
            else:
                self._work()

    def _work(self) -> None:
        while True:
            self.receive()

    def handle(self, message: Message) -> None:
        """Handle a message from the node."""
        self._heard = time.monotonic()
        if isinstance(message, Do):
            self._do(message.invocations)
            return
        super().handle(message)
        if isinstance(message, Declined):
            self._starts.confirm()
        elif isinstance(message, Cancel):
            for invocation in message.numbers:
                if invocation in self._tasks:
                    self.invocations.host.cancelled.add(invocation)
                    self._tasks.pop(invocation).cancel()
        if self.is_dismissed:
            self._flush()

    def _do(self, invocations: list[Invocation]) -> None:
        serving.invocations, host = self.invocations, self.invocations.host
        if self.layers or is_tracing():
            host.layers, host.observes = self.layers, True
        may_wait, run, answered = self._may_wait, self.invocations.run, self._answers.append
        admit = self._starts.admit
        for invocation in invocations:
            if may_wait and (self._has_queued or self.invocations.waits(invocation)):
                self._queue(invocation)
            elif admit(invocation.number):
                answered(run(invocation))
        self._flush()

    def _decline(self) -> None:
        """Give unstarted invocations back to the node. For the watchdog's thread."""
        if "decline" in self.features:
            self.tell("decline", self._starts.decline())

    def _flush(self) -> None:
        """Send what has gathered, and end if nothing more is to come."""
        self._flushes = False
        if self._reads:
            reads, self._reads = self._reads, []
            self.node.send(*messages_of("read", reads))
        self._send()
        if self.is_dismissed and not self._tasks:
            self.node.end()

    def _send(self) -> None:
        """Send what has gathered: in one frame each, if there is room. Any thread may call this."""
        with self._gathers:
            calls, answers = self._calls[:], self._answers[:]
            del self._calls[: len(calls)], self._answers[: len(answers)]
        if unfinished:
            send_unfinished()
        messages = messages_of("done", answers)
        if calls:
            messages[:0] = messages_of("call", calls)
        if messages:
            self.node.send(*messages)

    # ---- invocations that wait for something ----

    async def _work_side_by_side(self) -> None:
        """Do the same in a loop of asyncio, until the connection ends."""
        try:
            await self.listen()
        finally:
            self.abandon()

    def abandon(self) -> None:
        """Give up the invocations that are left, before the end of the loop cancels them."""
        self.invocations.host.cancelled.update(self._tasks)
        self._tasks.clear()  # nobody hears their answers

    def _flush_soon(self) -> None:
        """Send with what else gathers in this round of asyncio's loop."""
        if not self._flushes:
            self._flushes = True
            asyncio.get_running_loop().call_soon(self._flush)

    def _queue(self, invocation: Invocation) -> None:
        """Start an invocation in the loop's next round, before the next read from the node.

        Invocations start in the order of their numbers, so that all that wait can be declined.
        """
        if self._starts.is_declined(invocation.number):
            return
        loop = asyncio.get_running_loop()
        if not self._has_queued:
            self._has_queued = True
            loop.call_soon(setattr, self, "_has_queued", False)
        elif not self.invocations.waits(invocation):
            loop.call_soon(self._run_queued, invocation)
            return
        steps = Steps(self.invocations, invocation, self._starts.admit, self._answer)
        task = self._tasks[invocation.number] = loop.create_task(steps)
        task.add_done_callback(partial(self._done, invocation.number))

    def _run_queued(self, invocation: Invocation) -> None:
        if self._starts.admit(invocation.number):
            self._answers.append(self.invocations.run(invocation))
            self._flush_soon()

    def _answer(self, invocation: int, answer: str) -> None:
        """Answer an invocation that had to wait, unless it is cancelled or declined."""
        if self._tasks.pop(invocation, None) is not None:
            if answer:
                self._answers.append(answer)
            self._flush_soon()

    def _done(self, invocation: int, task: asyncio.Task[str]) -> None:
        """End an invocation's task. Most invocations have their answer already."""
        if invocation in self._tasks:
            self._answer(invocation, task.result())
        else:
            self.invocations.host.cancelled.discard(invocation)
            send_unfinished()

    def _ask(
        self, turn: Turn, to: str, method: Method, request: str, timeout_ms: int
    ) -> Awaitable[Any]:
        """Call another entity."""
        turn.questions += 1
        key = f"{turn.call.random}.{turn.questions}"  # the same if this handler runs again
        members, future = self.question(
            turn.invocation.number, key, to, method, request, timeout_ms
        )
        place = turn.place()
        span = turn.observation.span if turn.observation else None
        if (roles := passed_roles(turn.call)) or span:
            members += f",{write(place)},{write(span or None)}{roles}"
        elif place is not None:
            members += f",{place}"
        self._calls.append(f"[{members}]")
        self._flush_soon()
        return future

    def _read(self, invocation: int, request: list[Any]) -> asyncio.Future[Page]:
        """Read entries of a collection."""
        n, future = self._expect(page_of)
        self._reads.append(write([n, invocation, *request]))
        self._flush_soon()
        return future

    # ---- the end ----

    def leave(self) -> None:
        """Ask for no more invocations, and end when all are answered. Any thread may call this."""
        self.tell("leave")
        self._heard = time.monotonic()  # the node may have sent invocations before it reads this
        while self._tasks or self.invocations.turn or time.monotonic() - self._heard < _QUIET:
            time.sleep(_QUIET / 10)
        self.abort()
