"""Spares an invocation's calls a round trip to the node for each read.

The node's entries stay the same during an invocation, so a read may be sent early, and its result
may be used twice. The first call that reads in a method is the model for that method's later calls.
If its key is a member of its request, their keys are read with it. Otherwise its result is kept for
them. A wrong guess only wastes a read.
"""

from __future__ import annotations

from asyncio import Future
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, TypeAlias

from ..errors import Refused
from ..frames import Errand, ErrandCall, Page, Row
from ..values.jsontext import read, write
from .declared import Declared

# Sends a `read` request for an invocation, and returns the future for the reply.
ReadEntries: TypeAlias = "Callable[[int, list[Any]], Future[Page]]"
_Query: TypeAlias = tuple[Any, ...]  # a `read` request, from its name on

_MODEL_READS_MAX = 4  # of one call; a method that reads in a loop is no model
_SEQ_MAX = 2**53


@dataclass
class _Model:
    """The first call that has read in a method."""

    call: ErrandCall
    followers: list[ErrandCall]
    reads: int = 0


def _members(call: ErrandCall) -> dict[str | None, Any]:
    """Return the members of a request. A plain value is its own member, without a name."""
    request: Any = call.request
    members: dict[str | None, Any] = request if request.__class__ is dict else {None: request}
    return members


def _keys_of(model: ErrandCall, key: Any, followers: list[ErrandCall]) -> list[Any] | None:
    """Return the followers' keys, or None if the model's key is not in its request."""
    for name, value in _members(model).items():
        if value == key:
            return [_members(call).get(name) for call in followers]
    return None


def _is_key(of: Declared, key: Any) -> bool:
    try:
        of.key(key)
    except Refused:
        return False
    return not of.is_log or 0 < key < _SEQ_MAX


class Lookahead:
    """Sends the reads of one invocation."""

    __slots__ = ("_early", "_errand", "_kept", "_models", "_read")

    def __init__(self, errand: Errand, read_entries: ReadEntries) -> None:
        """Prepare the reads of an invocation."""
        self._errand = errand
        self._read = read_entries
        self._models: dict[str, _Model] = {}
        self._early: dict[_Query, Future[Page]] = {}  # each is used once
        # A method may change what it has read, so lists and objects are kept as JSON, too.
        self._kept: dict[_Query, tuple[Page, list[str | None]]] = {}

    def recall(self, request: list[Any]) -> Page | None:
        """Return a copy of a result that was kept."""
        if (kept := self._kept.get(tuple(request))) is None:
            return None
        page, texts = kept
        rows = [
            row if text is None else Row(row.key, read(text), row.version)
            for row, text in zip(page.rows, texts, strict=True)
        ]
        return Page(rows, page.truncated)

    def keep(self, request: list[Any], page: Page) -> None:
        """Keep a result for later calls."""
        with suppress(ValueError, RecursionError):  # other code has written the value
            self._kept[tuple(request)] = (
                page,
                [write(v) if isinstance(v, (dict, list)) else None for _, v, _ in page.rows],
            )

    def send(self, call: ErrandCall, of: Declared, request: list[Any]) -> tuple[Future[Page], bool]:
        """Return the future for the node's reply, and whether to keep that reply."""
        future = self._early.pop(tuple(request), None)
        if future is None or (future.done() and future.exception() is not None):
            future = self._read(self._errand.number, request)
        followers = self._followers_of(call)
        if not followers:
            return future, False
        keys = _keys_of(call, request[1], followers) if len(request) == 2 else None
        for key in keys or ():
            if key != request[1] and _is_key(of, key):
                self._send_early((of.name, key))
        return future, keys is None or request[1] in keys

    def close(self) -> None:
        """Abandon the reads that no call has needed."""
        for future in self._early.values():
            future.cancel()
        self._early.clear()

    def _followers_of(self, call: ErrandCall) -> list[ErrandCall]:
        """Count a read, and return the calls for which it is the model."""
        calls = self._errand.calls
        if len(calls) == 1 or call.type != "call":
            return []
        if (model := self._models.get(call.name)) is None:
            later = calls[calls.index(call) + 1 :]
            followers = [c for c in later if c.type == "call" and c.name == call.name]
            model = self._models[call.name] = _Model(call, followers)
        model.reads += 1
        return model.followers if model.call is call and model.reads <= _MODEL_READS_MAX else []

    def _send_early(self, query: _Query) -> None:
        if query not in self._early and query not in self._kept:
            future = self._early[query] = self._read(self._errand.number, list(query))
            # asyncio logs a failure that nobody has looked at.
            future.add_done_callback(lambda done: done.cancelled() or done.exception())
