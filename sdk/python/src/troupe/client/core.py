"""Sends calls, and sends them again until they are answered. All of it runs in one event loop.

Calls that are made at the same time leave together. As long as few requests are under way, each
call has one of its own, so that none waits for the answer to another; beyond that they share
requests, which is much cheaper for nodes.

Until its deadline a call is repeated when its answer is lost, or when it is UNAVAILABLE, ABORTED,
UNKNOWN or BUSY, unless it is a transaction past its time limit. Its request id ensures that it is
executed once (``docs/reference/c-client.md``, "Retries"). One that is refused for its token is
repeated once, if there is another. Calls wait while a token is fetched.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import random
from collections import deque
from collections.abc import Callable, Iterable
from functools import partial

from ..causes import MAY_HAVE_RUN, NOT_STARTED
from ..errors import Refused
from . import rpc
from .address import Address
from .call import Call, Request, Unanswered
from .ids import Ids
from .keys import Keys
from .link import Link
from .nodes import Nodes
from .renewal import Renewal
from .rpc import Status

REQUESTS_MAX = 1024
"""Requests under way. A node stops reading at twice as many."""
REQUESTS_OF_ONE = 64
"""Beyond so many, calls share requests."""
SHARED_CALLS_MAX = 64
SHARED_BYTES_MAX = 256 << 10
ANSWERS_BYTES_MAX = 1 << 20
"""Calls share a request if their answers are expected to be no larger together."""
REPEAT_S, REPEAT_DOUBLINGS = 0.02, 5
ANSWER_MARGIN_S = 0.1
"""The deadline at the node is so much before ours, for its last word to get here."""
TICKS = 50
"""To the second: how exactly deadlines are kept."""

_REPEATED = frozenset((Status.UNAVAILABLE, Status.ABORTED, Status.UNKNOWN))


def _margin(left: float) -> float:
    return min(left / 8, ANSWER_MARGIN_S)


class Core:
    """Sends calls to the cluster."""

    def __init__(
        self, addresses: list[Address], keys: Keys, wake: Callable[[Callable[[], None]], object]
    ) -> None:
        """Prepare, in the loop. ``wake`` has the loop call a function soon."""
        self.loop = asyncio.get_running_loop()
        self.closed = False
        self._pid = os.getpid()
        self._wake = wake
        self._woken = False
        self._keys = keys
        self._renewal = Renewal(keys, keys.ask_token, self._take_token) if keys.ask_token else None
        self._ids = Ids()
        self._addresses = ", ".join(map(str, addresses))
        self._nodes = Nodes(addresses, keys, self._take_reply, self._take_lost, self._pump)
        self._new: deque[Call] = deque()
        self._waiting: deque[Call] = deque()
        self._answer_bytes = 0
        self._due: dict[int, set[Call]] = {}
        self._alarm: asyncio.TimerHandle | None = None

    def close(self) -> None:
        """End everything, for good."""
        if self.is_inherited:
            return
        self.closed = True
        self._nodes.close()
        if self._renewal is not None:
            self._renewal.close()
        self._take_new(self.loop.time())
        for calls in list(self._due.values()):
            for call in list(calls):
                self._fail(call, "the client was closed before a reply arrived")
        if self._alarm is not None:
            self._alarm.cancel()

    @property
    def is_inherited(self) -> bool:
        """Say whether this process is a forked child, which must not touch the loop or its sockets."""
        return os.getpid() != self._pid

    def check_watch(self) -> None:
        """Raise RuntimeError in a forked child, where a watch would wait forever."""
        if self.is_inherited:
            raise RuntimeError(
                "this watch belongs to the parent process; call watch() after a fork"
            )

    # ---- out ----

    def put(self, call: Call) -> None:
        """Have a call made. From any thread, if ``wake`` may be called from there."""
        self._new.append(call)
        if not self._woken:
            self._woken = True
            self._wake(self._pump)

    def tell(self, function: Callable[..., object], *args: object) -> None:
        """Have the loop call a function, from any thread. Nothing happens if the loop has ended."""
        if self.is_inherited:
            return
        with contextlib.suppress(RuntimeError):
            self.loop.call_soon_threadsafe(partial(function, *args))

    def drop(self, call: Call) -> None:
        """Forget a call whose caller waits no longer."""
        call.on_done = _nobody
        self._finish(call)

    def _take_new(self, now: float) -> None:
        while self._new:
            call = self._new.popleft()
            if not call.done:
                call.deadline = now + call.timeout
                self._expect(call)
                self._waiting.append(call)

    def _pump(self) -> None:
        """Send what waits, as far as there is room."""
        self._woken = False
        now = self.loop.time()
        self._take_new(now)
        if self.closed:
            self.close()
            return
        link = self._nodes.link
        while self._waiting and self._waiting[0].done:
            self._waiting.popleft()
        if not self._waiting:
            return
        self._keys.look_at_token()
        if self._renewal is not None:
            self._renewal.look()
        if self._awaits_token:
            return
        if link is None:
            self._nodes.seek()
            return
        free = max(1, REQUESTS_OF_ONE - len(link.flight))
        most = min(SHARED_CALLS_MAX, max(1, ANSWERS_BYTES_MAX // (self._answer_bytes + 1)))
        share = min(-(-len(self._waiting) // free), most)
        while len(link.flight) < REQUESTS_MAX and not link.full and (calls := self._next(share)):
            self._send(link, calls, now)
        link.flush()
        self._nodes.expect_answers()

    def _next(self, most: int) -> list[Call]:
        """Take the calls of the next request out of the queue."""
        calls: list[Call] = []
        size = 0
        while self._waiting and len(calls) < most:
            call = self._waiting[0]
            if not call.done:
                size += len(call.body)
                if calls and (size > SHARED_BYTES_MAX or not _go_together(calls[0], call)):
                    break
                calls.append(call)
            self._waiting.popleft()
        return calls

    def _send(self, link: Link, calls: list[Call], now: float) -> None:
        span, keyed = calls[0].span, calls[0].keyed
        if span is None and calls[0].has_id and keyed is None:
            span = self._ids.begin()
            for call in calls:
                call.span, call.sequence = span, self._ids.draw(span)
        for call in calls:
            call.tries += 1
            call.flies, call.answered = True, False
        left = max(call.deadline for call in calls) - now
        client = acked = 0
        if keyed is not None:
            client, acked = keyed.client, keyed.acked
        elif span is not None:
            client, acked = span.client, self._ids.acked() if span.client == self._ids.client else 0
        body = rpc.request(
            [(c.body if c.tries == 1 else c.body + rpc.AGAIN, c.sequence) for c in calls],
            timeout_ms=max(1, int((left - _margin(left)) * 1000)),
            client=client,
            acked=acked,
            token=self._keys.token,
            user=calls[0].user,
        )
        link.send(body, Request(calls, now, self._keys.token))

    # ---- the token ----

    @property
    def _awaits_token(self) -> bool:
        return self._renewal is not None and not self._renewal.has_token

    @property
    def expects_token(self) -> bool:
        """Say whether a token that nodes refuse may soon be replaced by another program."""
        return self._keys.expects_token

    def _take_token(self, refusal: Refused | None) -> None:
        """Go on when the token function has been asked. End the calls that wait if it refuses."""
        if refusal is not None and self._awaits_token:
            status = Status.__members__.get(refusal.status, Status.UNAUTHENTICATED)
            for call in list(self._waiting):
                if call.unknown:
                    self._fail(call, str(refusal))
                elif not call.done:
                    call.result = rpc.Result(status, message=str(refusal), cause=NOT_STARTED)
                    self._finish(call)
        self._pump()

    def _replace_token(self, refused: bytes) -> bool:
        """Note that a node has refused a token. Say whether there is hope for another one."""
        if refused == self._keys.token:
            self._keys.look_at_token(now=True)
            if self._renewal is not None:
                self._renewal.refuse()
        return self._renewal is not None or refused != self._keys.token

    # ---- in ----

    def _take_reply(self, request: Request, body: bytes) -> None:
        try:
            results = rpc.read_reply(body, len(request.calls))
        except rpc.Malformed as why:
            for call in request.calls:
                self._fail(
                    call,
                    f"the node's reply cannot be read ({why}); check that the client and node versions are "
                    "compatible",
                )
            return
        self._answer_bytes = max(len(body) // len(results), self._answer_bytes * 7 // 8)
        again: list[Call] = []
        refused_from = 0
        for call, result in zip(request.calls, results, strict=True):
            if call.done:
                continue
            call.flies, call.answered = False, True
            if result.status == Status.OK:
                call.result = result
                self._finish(call)
            elif self._wants_repeat(call, result, request.token):
                again.append(call)
                refused_from = max(refused_from, result.sequence_from)
            else:
                self._finish(call)
        if refused_from:
            self._draw_anew(again, refused_from)
        if any(r.status == Status.UNAVAILABLE and r.cause.reason != "APPLICATION" for r in results):
            self._nodes.doubt()
        self._repeat(again)
        owner = next((result.owner for result in results if result.owner), b"")
        if owner:
            self._nodes.learn(rpc.read_owner(owner))
        if self._waiting and not self._woken:
            self._woken = True
            self.loop.call_soon(self._pump)

    def _wants_repeat(self, call: Call, result: rpc.Result, token: bytes) -> bool:
        """Take a result that is not OK. Say whether to try again, if there is time."""
        was_unknown = call.unknown
        call.keeps_id |= was_unknown or result.status in _REPEATED
        reason = result.cause.reason
        if reason == "APPLICATION":
            call.refusal = result
        if was_unknown and result.is_refusal:
            text = (
                "an earlier attempt may have been executed; the last attempt failed with: "
                f"{rpc.status_name(result.status)}: {result.message}"
            )
            cause = MAY_HAVE_RUN._replace(error_id=result.cause.error_id)
            call.result = rpc.Result(Status.UNKNOWN, message=text, cause=cause)
        else:
            call.result = result
            call.unknown = result.status == Status.UNKNOWN
        if result.status == Status.UNAUTHENTICATED and result.is_refusal and not call.renewed:
            call.renewed = self._replace_token(token)
            return call.renewed
        # The id is refused for its time. If no other attempt left, nobody has executed the call.
        id_refused = (
            result.status == Status.OUT_OF_RANGE and result.sequence_from != 0 and not call.keeps_id
        )
        if reason == "BUSY":
            if call.span is not None and not call.keeps_id:  # the id would age while the call waits
                call.span.open -= 1
                call.span, call.sequence = None, 0
            return call.has_id
        return call.has_id and reason != "TIME_LIMIT" and (result.status in _REPEATED or id_refused)

    def _draw_anew(self, calls: list[Call], sequence_from: int) -> None:
        """Give new ids to calls whose ids are refused for their time. Nobody has executed them."""
        for call in calls:
            if call.result.sequence_from and call.span is not None:
                self._ids.learn(call.span.client, sequence_from)
                call.span.open -= 1
                call.span, call.sequence = None, 0

    def _take_lost(self, requests: list[Request]) -> None:
        """Take calls whose connection is gone, and which may have been executed."""
        again: list[Call] = []
        for call in (call for request in requests for call in request.calls if not call.done):
            call.flies = False
            call.unknown = True
            if call.has_id:
                again.append(call)
            else:
                self._fail(call, f"the connection was lost ({self._nodes.why})")
        self._repeat(again)
        if self._waiting:
            self._nodes.seek()

    def _repeat(self, calls: Iterable[Call]) -> None:
        """Send calls again after a pause, which grows with each attempt."""
        now = self.loop.time()
        pauses: dict[float, list[Call]] = {}
        by_tries: dict[int, float] = {}
        for call in calls:
            tries = min(call.tries - 1, REPEAT_DOUBLINGS)
            if tries not in by_tries:
                by_tries[tries] = REPEAT_S * 2**tries * random.uniform(0.5, 1)
            pause = by_tries[tries]
            # A node could not answer in the time that is kept for its last word.
            if now + pause + _margin(call.timeout) < call.deadline:
                pauses.setdefault(pause, []).append(call)
            else:
                self._expire(call)
        for pause, waiting in pauses.items():
            self.loop.call_later(pause, self._send_again, waiting)

    def _send_again(self, calls: list[Call]) -> None:
        self._waiting.extendleft(reversed(calls))
        self._pump()

    # ---- the end of a call ----

    def _finish(self, call: Call) -> None:
        if call.done:
            return
        call.done = True
        if call.span is not None:
            call.span.open -= 1
        if call.due is not None:
            call.due.discard(call)
        call.on_done()

    def _fail(self, call: Call, text: str) -> None:
        """End a call without an answer."""
        if call.done:
            return
        maybe = call.unknown or call.flies
        text += "; the call may have been executed" if maybe else "; the call was not executed"
        call.error = Unanswered(text, maybe_executed=maybe)
        if call.refusal is not None:
            call.error.__cause__ = call.refusal.error()
        self._finish(call)

    def _expire(self, call: Call) -> None:
        """End a call for which no time is left."""
        link = self._nodes.link
        if self._awaits_token and not call.flies:
            self._fail(call, self.why_no_node())
        elif call.answered:
            self._finish(call)  # the node's last word stands
        elif call.flies and link is not None:
            self._fail(call, f"no answer from {link.address} within {call.timeout:g} s")
        elif link is None:
            self._fail(call, self.why_no_node())
        elif call.unknown:
            self._fail(call, "the connection was lost, and no time is left for another attempt")
        else:
            self._fail(
                call,
                f"not sent within {call.timeout:g} s: too many other calls were queued",
            )

    def why_no_node(self) -> str:
        """Return what is known of why there is no answer."""
        if self._renewal is not None and self._awaits_token:
            return self._renewal.why
        return f"no node is reachable ({self._nodes.why or self._addresses})"

    # ---- deadlines ----

    def _expect(self, call: Call) -> None:
        tick = int(call.deadline * TICKS) + 1
        due = self._due.get(tick)
        if due is None:
            due = self._due[tick] = set()
            if self._alarm is None or self._alarm.when() > tick / TICKS:
                self._set_alarm(tick)
        due.add(call)
        call.due = due

    def _set_alarm(self, tick: int) -> None:
        if self._alarm is not None:
            self._alarm.cancel()
        self._alarm = self.loop.call_at(tick / TICKS, self._ring)

    def _ring(self) -> None:
        self._alarm = None
        now = self.loop.time()
        for tick in [tick for tick, calls in self._due.items() if tick <= now * TICKS or not calls]:
            for call in list(self._due.pop(tick)):
                self._expire(call)
        if self._due:
            self._set_alarm(min(self._due))


def _nobody() -> None:
    """Tell nobody that a call is over."""


def _go_together(first: Call, call: Call) -> bool:
    """Say whether calls may share a request: its user, its deadline, and its client's number."""
    return (
        call.has_id
        and first.has_id
        and call.keyed is first.keyed
        and call.user == first.user
        and call.timeout == first.timeout
        and (None if call.span is None else call.span.client)
        == (None if first.span is None else first.span.client)
    )
