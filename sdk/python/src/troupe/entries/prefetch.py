"""Spares an invocation's calls a round trip to the node for each read.

The node's entries stay the same during an invocation, so a read may be sent early, and its result
may be used twice. The first call that reads in a method shows what that method's later calls will
read. If its key is a member of its request, their keys are read with it. Otherwise its result is
kept for them. A wrong guess only wastes a read.

The reads of a policy's roles method are all kept. If a key is the caller's name, the later callers'
names are read with it.
"""

from __future__ import annotations

from asyncio import Future
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, TypeAlias

from ..errors import Refused
from ..frames import Invocation, InvocationCall, Page, Row
from ..values.jsontext import read, write
from .declared import Declared

# Sends a `read` request for an invocation, and returns the future for the reply.
ReadEntries: TypeAlias = "Callable[[int, list[Any]], Future[Page]]"
_Query: TypeAlias = tuple[Any, ...]  # a `read` request, from its name on

_FIRST_READS_MAX = 4  # of the first call's reads, only these are repeated for later calls
_EARLY_MAX = 128  # unused early reads of all invocations; each can bring a value of 1 MiB
_SEQ_MAX = 2**53


@dataclass
class Reader:
    """Reads entries for all invocations of a connection."""

    send: ReadEntries
    early_n: int = 0


@dataclass
class _Kept:
    """A result that several calls read."""

    page: Page
    texts: list[str | None]  # a method may change what it has read, so lists and objects are JSON
    # The last call that got it. If that call reads again, it must wait, or its loop would block the
    # worker.
    user: InvocationCall


@dataclass
class _First:
    """The first call that has read in a method."""

    call: InvocationCall
    followers: list[InvocationCall]
    reads: int = 0


def _members(call: InvocationCall) -> dict[str | None, Any]:
    """Return the members of a request. A plain value is its own member, without a name."""
    request: Any = call.request
    members: dict[str | None, Any] = request if request.__class__ is dict else {None: request}
    return members


def _keys_of(first: InvocationCall, key: Any, followers: list[InvocationCall]) -> list[Any] | None:
    """Return the followers' keys, or None if the first call's key is not in its request."""
    for name, value in _members(first).items():
        if value == key:
            return [_members(call).get(name) for call in followers]
    return None


def _is_key(of: Declared, key: Any) -> bool:
    try:
        of.key(key)
    except Refused:
        return False
    return not of.is_log or 0 < key < _SEQ_MAX


class Prefetch:
    """Sends the reads of one invocation."""

    __slots__ = ("_early", "_firsts", "_invocation", "_kept", "_read_by_name", "_reader")

    def __init__(self, invocation: Invocation, reader: Reader) -> None:
        """Prepare the reads of an invocation."""
        self._invocation = invocation
        self._reader = reader
        self._firsts: dict[str, _First] = {}
        self._early: dict[_Query, Future[Page]] = {}  # each is used once
        self._kept: dict[_Query, _Kept] = {}
        self._read_by_name: tuple[str, ...] = ()  # the tables in which all callers were read early

    def recall(self, call: InvocationCall, request: list[Any]) -> Page | None:
        """Return a copy of a result that was kept."""
        kept = self._kept.get(tuple(request))
        if kept is None or kept.user is call:
            return None
        kept.user = call
        rows = [
            row if text is None else Row(row.key, read(text), row.version)
            for row, text in zip(kept.page.rows, kept.texts, strict=True)
        ]
        return Page(rows, kept.page.truncated)

    def keep(self, call: InvocationCall, request: list[Any], page: Page) -> None:
        """Keep a result for later calls."""
        with suppress(ValueError, RecursionError):  # other code has written the value
            texts = [write(v) if isinstance(v, (dict, list)) else None for _, v, _ in page.rows]
            self._kept[tuple(request)] = _Kept(page, texts, call)

    def send(
        self, call: InvocationCall, of: Declared, request: list[Any]
    ) -> tuple[Future[Page], bool]:
        """Return the future for the node's reply, and whether to keep that reply."""
        future = self._take_or_send(request)
        followers = self._followers_of(call)
        if not followers:
            return future, False
        keys = _keys_of(call, request[1], followers) if len(request) == 2 else None
        for key in keys or ():
            if key != request[1] and _is_key(of, key):
                self._send_early((of.name, key))
        return future, keys is None or request[1] in keys

    def send_for_roles(
        self, call: InvocationCall, of: Declared, request: list[Any]
    ) -> tuple[Future[Page], bool]:
        """Do as ``send`` does, for a policy's roles method."""
        future, calls = self._take_or_send(request), self._invocation.calls
        if request[1:] == [call.caller_name] and of.name not in self._read_by_name:
            self._read_by_name += (of.name,)
            for later in calls[calls.index(call) + 1 :]:
                name = later.caller_name
                if later.needs_roles and name != request[1] and _is_key(of, name):
                    self._send_early((of.name, name))
        return future, call is not calls[-1]

    def _take_or_send(self, request: list[Any]) -> Future[Page]:
        future = self._early.pop(tuple(request), None)
        self._reader.early_n -= future is not None
        if future is None or (future.done() and future.exception() is not None):
            future = self._reader.send(self._invocation.number, request)
        return future

    def close(self) -> None:
        """Abandon the reads that no call has needed."""
        for future in self._early.values():
            future.cancel()
        self._reader.early_n -= len(self._early)
        self._early.clear()

    def _followers_of(self, call: InvocationCall) -> list[InvocationCall]:
        """Count a read, and return the calls that are expected to read likewise."""
        calls = self._invocation.calls
        if len(calls) == 1 or call.type != "call":
            return []
        if (first := self._firsts.get(call.name)) is None:
            later = calls[calls.index(call) + 1 :]
            followers = [c for c in later if c.type == "call" and c.name == call.name]
            first = self._firsts[call.name] = _First(call, followers)
        first.reads += 1
        return first.followers if first.call is call and first.reads <= _FIRST_READS_MAX else []

    def _send_early(self, query: _Query) -> None:
        if self._reader.early_n == _EARLY_MAX or query in self._early or query in self._kept:
            return
        self._reader.early_n += 1
        future = self._early[query] = self._reader.send(self._invocation.number, list(query))
        # asyncio logs a failure that nobody has looked at.
        future.add_done_callback(lambda done: done.cancelled() or done.exception())
