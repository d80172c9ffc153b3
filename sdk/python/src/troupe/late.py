"""Finds the work that a method leaves running. What that work writes after the call is not saved.

A task counts if its code is in the project; libraries have tasks of their own. A thread, a job of an
executor, a timer of the loop or a task's callback counts if it was given a mutable part of the state.
None of them can write through the entity itself (ended.py).
"""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable, Iterable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from functools import cache, partial, wraps
from threading import Thread
from types import (
    BuiltinMethodType,
    CodeType,
    CoroutineType,
    FrameType,
    FunctionType,
    MethodType,
    MethodWrapperType,
)
from typing import Any, NamedTuple

from . import snapshots
from .faults import is_in_project, short
from .observing.current import current_turn

_WRAPPERS_MAX = 8  # around one coroutine or callback
_HELD_DEPTH_MAX = 3  # of the containers in which a callback gets a part of the state


class Work(NamedTuple):
    """Something that a call has started."""

    handle: Any  # a task, a thread, a future or a timer; or the call that has dropped a coroutine
    given: tuple[Any, ...]  # a coroutine, or a function and its arguments


# ---- noting the work ----


def _is_by_middleware() -> bool:
    """Tell whether the running code is middleware, which has no access to the state."""
    frame: FrameType | None = sys._getframe(1)  # pyright: ignore[reportPrivateUsage]
    while frame is not None:
        if frame.f_globals.get("__name__") == "troupe.observing.observation":
            return True
        frame = frame.f_back
    return False


def _watch(owner: type[Any], name: str, describe: Callable[..., Work | None]) -> None:
    """Wrap a method that starts work. ``describe`` gets its result and its arguments."""
    start = getattr(owner, name)

    @wraps(start)
    def watched(*args: Any, **named: Any) -> Any:
        turn = current_turn()
        if turn is None or (turn.host.observes and _is_by_middleware()):
            return start(*args, **named)
        members: Any = (
            args[0].__dict__.copy() if owner is Thread else named
        )  # `run` deletes its target
        result = start(*args, **named)
        if work := describe(result, args, members):
            turn.started = turn.started or []
            turn.started.append(work)
        return result

    setattr(owner, name, watched)


def _of_call(result: Any, args: tuple[Any, ...], named: dict[str, Any]) -> Work:
    return Work(result, (*args[1:], *named.values()))


def _of_thread(_: None, args: tuple[Any, ...], members: dict[str, Any]) -> Work:
    return Work(args[0], tuple(members.values()))


def _of_timer(result: Any, args: tuple[Any, ...], named: dict[str, Any]) -> Work | None:
    module = str(getattr(args[2], "__module__", None)) if len(args) > 2 else ""
    return None if module.startswith(("troupe.", "asyncio.")) else _of_call(result, args, named)


@cache
def watch_work() -> None:
    """Note, from now on, what each call starts."""
    _watch(asyncio.BaseEventLoop, "create_task", _of_call)
    _watch(asyncio.BaseEventLoop, "call_at", _of_timer)
    _watch(ThreadPoolExecutor, "submit", _of_call)
    _watch(Thread, "start", _of_thread)


def note_dropped(coroutine: Any) -> bool:
    """Note a coroutine of the project, or an ``ask``, that was not awaited. Tell whether a call has."""
    turn, code = current_turn(), coroutine.cr_code
    is_ask = (
        code.co_name == "_answer" and coroutine.cr_frame.f_globals["__package__"] == __package__
    )
    if turn is None or not (is_ask or is_in_project(code.co_filename, turn.kind.cls)):
        return False
    turn.started = turn.started or []
    turn.started.append(Work(turn.call, ("ask" if is_ask else code.co_qualname,)))
    return True


# ---- the end of a call ----


def _is_running(handle: Any) -> bool:
    if isinstance(handle, Thread):
        return handle.is_alive()
    if isinstance(handle, asyncio.TimerHandle):
        return not handle.cancelled() and bool(getattr(handle, "_scheduled", True))
    return not handle.done() and (isinstance(handle, Future) or not handle.cancelling())


def _project_code(work: Any, kind: type[Any], wrappers: int = _WRAPPERS_MAX) -> CodeType | None:
    """Return the project's code in a coroutine, also inside of ``wait_for`` or ``to_thread``."""
    while isinstance(work, partial):
        work = work.func
    code: CodeType | None = getattr(work, "cr_code", None) or getattr(work, "__code__", None)
    if code is None or is_in_project(code.co_filename, kind):
        return code
    frame: FrameType | None = getattr(work, "cr_frame", None)
    if frame is None or wrappers == 0:
        return None
    inner: list[Any] = [v for v in frame.f_locals.values() if type(v) is CoroutineType]
    if code is asyncio.to_thread.__code__:
        inner.append(frame.f_locals["func"])
    return next(filter(None, (_project_code(each, kind, wrappers - 1) for each in inner)), None)


def _captured(given: Iterable[Any], wrappers: int = _WRAPPERS_MAX) -> list[Any]:
    """Return some values, and those that the functions among them hold."""
    found = list(given)
    inner: list[Any] = []
    for value in found:
        cls: type[Any] = value.__class__
        if issubclass(cls, partial):
            inner += [value.func, *value.args, *value.keywords.values()]
        elif cls is tuple:
            inner += value
        elif cls is FunctionType:
            inner += value.__defaults__ or ()
            for cell in value.__closure__ or ():
                with suppress(ValueError):  # an empty cell
                    inner.append(cell.cell_contents)
        elif cls in (MethodType, BuiltinMethodType, MethodWrapperType):
            inner += [value.__self__, getattr(value, "__func__", None)]
    return found + _captured(inner, wrappers - 1) if inner and wrappers > 0 else found


def check_work(
    started: list[Work],
    call: object,
    kind: type[Any],
    title: str,
    state: Callable[[], snapshots.Snapshot],
) -> None:
    """Raise TypeError if a call's work still runs. ``state`` takes a snapshot of the fields."""
    parts: snapshots.Snapshot | None = None
    for handle, given in started:
        if handle is call:
            raise TypeError(
                f"{title} has not awaited {given[0]}: `await` is missing before its call"
            )
        if type(handle) is type(call) or not _is_running(handle):  # a call before this one
            continue
        is_task = isinstance(handle, asyncio.Task)
        if is_task and (code := _project_code(given[0], kind)):
            raise TypeError(
                f"{title} has ended while {code.co_qualname} ({short(code.co_filename)}:"
                f"{code.co_firstlineno}) still runs, whose changes would be lost: await it or cancel "
                "it, or make it a @task and use `self.start_task`"
            )
        callbacks: tuple[Any, ...] = getattr(handle, "_callbacks", None) or ()
        held = snapshots.take(_captured(callbacks if is_task else given), _HELD_DEPTH_MAX)
        parts = state() if parts is None else parts
        if snapshots.containers(parts) & snapshots.containers(held):
            raise TypeError(
                f"{title} has ended while a thread or a callback still has a part of the state, and "
                "its changes would be lost: wait for it, give it a copy, or make it a @task and "
                "use `self.start_task`"
            )
