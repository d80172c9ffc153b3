"""Runs calls of repeatable methods in batches, in which only the last call writes the state.

If a call of a batch fails, there is no state to return to, and the node repeats the batch's calls.
A slow method may use an external service, so it stays out of batches.
"""

from __future__ import annotations

from time import perf_counter

from .frames import InvocationCall
from .room import Room
from .turn import SURELY_FITS, Turn

_QUICK = 0.0005  # s
_UNBATCHED_EFFECTS = tuple(
    f'["{name}"'
    for name in (
        "also",
        "cancel_task",
        "subscribe",
        "unsubscribe",
        "later",
        "answer",
        "refuse",
        "stop",
    )
)


def has_batches(calls: list[InvocationCall]) -> bool:
    """Tell whether the node offers a batch among these calls."""
    for call in calls:  # noqa: SIM110  # a generator would cost more for each call
        if call.extra and call.joins:
            return True
    return False


class Batches:
    """The batches of one invocation."""

    def __init__(self, turn: Turn, calls: list[InvocationCall], room: Room | None) -> None:
        """Prepare to run these calls."""
        self._turn = turn
        self._calls = calls
        self._room = room
        self._is_open = False
        self._is_rejected = False  # the node will not apply the last batch

    def can_run(self, results: list[str], size: int) -> bool:
        """Return False if the next result would be dropped, so that its method would run twice."""
        if self._is_rejected or (self._is_open and self._turn.entity is None):
            return False
        # The node has left no room for a joining call's state, which may be as large as the last result.
        return not self._is_offered(len(results)) or size + len(results[-1]) <= SURELY_FITS

    def run(self, index: int) -> str:
        """Run a method call, and return its result."""
        turn, call = self._turn, self._calls[index]
        method = turn.kind.methods.get(call.name)
        turn.preload(call)
        start = perf_counter()
        try:
            reply = turn.begin(call, method, call.request)
        finally:
            if method is not None:
                method.suits_batches = perf_counter() - start < _QUICK
        if turn.effects and any(effect.startswith(_UNBATCHED_EFFECTS) for effect in turn.effects):
            turn.method.suits_batches = False
            self._is_rejected = self._is_open
        joins = turn.method.suits_batches and self._joins(index + 1)
        batched = turn.end_batched(reply) if joins else None
        if batched and self._room and not self._room.take(turn.effects):
            batched = None  # the invocation ends here, so the result needs the state
        result = batched or turn.end(reply)
        if not turn.ends:
            self._is_open = batched is not None
        return result

    def _is_offered(self, index: int) -> bool:
        return 0 < index < len(self._calls) and self._calls[index].joins

    def _joins(self, index: int) -> bool:
        if not self._is_offered(index):
            return False
        method = self._turn.kind.methods.get(self._calls[index].name)
        return method is not None and method.suits_batches
