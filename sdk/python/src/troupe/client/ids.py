"""The request ids of a client, by which a repeated call is executed once.

An id is the client's random number and a *sequence*, which grows with each call: milliseconds since
1970, shifted, and a counter. Entities remember ids until the client tells that it has the answers,
so this code knows up to which sequence all calls are over.

To know that cheaply (RIFL, SOSP 2015, §3), calls are counted in *spans*, in the order in which
their ids were drawn. Nothing below the first span with an open call is under way.

The time is this machine's until a node says that it is wrong (``learn``). From then on it is that
node's. If that time is behind what has been drawn already, the client takes a new random number;
calls that have ids of the old one are repeated as they are. ``sdk/c/ids.h`` does the same in C.
"""

from __future__ import annotations

import secrets
import time
from collections import deque

from .rpc import SEQUENCE_COUNTER_BITS

SPANS_MAX = 256


class Span:
    """Calls whose ids were drawn together."""

    __slots__ = ("client", "first", "open")

    def __init__(self, client: int, first: int) -> None:
        """Begin a span at that sequence."""
        self.client = client
        self.first = first
        self.open = 0


def _wall_ms() -> int:
    return time.time_ns() // 1_000_000


class Ids:
    """Draws request ids, and knows which calls are over."""

    def __init__(self) -> None:
        """Draw the client's number."""
        self.client = _random(but=0)
        self._last = 0  # the highest sequence drawn
        self._ahead_ms = 0  # the nodes' clock, less this machine's
        self._spans: deque[Span] = deque()

    def begin(self) -> Span:
        """Begin a span, for calls that draw their ids now."""
        self._last = max(self._last, _wall_ms() + self._ahead_ms << SEQUENCE_COUNTER_BITS)
        self._forget()
        if len(self._spans) < SPANS_MAX or self._spans[-1].client != self.client:
            self._spans.append(Span(self.client, self._last + 1))
        return self._spans[-1]

    def draw(self, span: Span) -> int:
        """Return the sequence of the next call of the span, which is open from now on."""
        self._last += 1
        span.open += 1
        return self._last

    def acked(self) -> int:
        """Return the sequence below which all calls are over."""
        self._forget()
        for span in self._spans:
            if span.open and span.client == self.client:
                return span.first
        return self._last + 1

    def learn(self, client: int, sequence_from: int) -> None:
        """Note that a node has refused ids of this number, and above what it would take new ones."""
        if client != self.client:
            return  # learned already
        if self._last > sequence_from:
            self.client = _random(but=client)
        self._last = sequence_from
        self._ahead_ms = (sequence_from >> SEQUENCE_COUNTER_BITS) - _wall_ms()

    def _forget(self) -> None:
        while self._spans and not self._spans[0].open:
            self._spans.popleft()


def _random(*, but: int) -> int:
    while (number := secrets.randbits(64)) in (0, but):
        pass
    return number
