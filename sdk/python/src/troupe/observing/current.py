"""Finds the method, hook or task attempt whose code is running."""

from __future__ import annotations

import threading
from contextvars import ContextVar
from typing import TYPE_CHECKING

from .api import CallInfo

if TYPE_CHECKING:
    from ..frames import InvocationCall
    from ..invocations import Invocations
    from ..tasks.attempt import Attempt
    from ..turn import Turn


class _Serving(threading.local):
    invocations: Invocations | None = None


# Plain methods are found through their thread, which costs nothing per call. The variables also
# reach the coroutines and threads that an async method or a task starts.
serving = _Serving()
async_call: ContextVar[tuple[Turn, InvocationCall] | None] = ContextVar("troupe_call", default=None)
current_attempt: ContextVar[Attempt | None] = ContextVar("troupe_attempt", default=None)


def current_turn() -> Turn | None:
    """Return the turn whose current call this code belongs to, if any."""
    if serving.invocations is not None and (turn := serving.invocations.turn) is not None:
        return turn
    turn, call = async_call.get() or (None, None)
    return turn if turn is not None and turn.call is call and turn.made is not None else None


def current_call() -> CallInfo | None:
    """Return the method, hook or task attempt that is running, or None outside of one."""
    if turn := current_turn():
        return turn.own_info
    attempt = current_attempt.get()
    return None if attempt is None or attempt.is_over else attempt.info
