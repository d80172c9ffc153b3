"""Notices a roles method that tests a future or a task for truth, which could admit any user.

The classes of asyncio are written in C and cannot be changed, so its loops create subclasses
instead. An instance that the application constructs itself, as in ``asyncio.Future()``, is missed.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from typing import Any

from ..sources import is_library
from .misuse import misuses

_USES = "__await__", "add_done_callback", "result"
_packages: set[str] = set()  # the packages with roles methods, which may be installed ones


class _TruthTest(TypeError):
    """A misuse that counts unless the run later uses the future."""

    future: object


def _note_use(name: str, cls: type) -> Callable[..., Any]:
    def method(self: object, *arguments: Any, **options: Any) -> Any:
        if found := misuses.get():
            found[:] = [e for e in found if not (isinstance(e, _TruthTest) and e.future is self)]
        return getattr(cls, name)(self, *arguments, **options)

    return method


@cache
def _tested(cls: type) -> type:
    """Return a subclass that notices uses, which only the tested futures have to pay for."""
    methods = {name: _note_use(name, cls) for name in _USES if hasattr(cls, name)}
    return type(cls.__name__, (cls,), {"__slots__": (), "_is_tested": True, **methods})


def _is_true(future: object) -> bool:
    """Return True, as any future does. Libraries may test their own futures."""
    found = misuses.get()
    if found is None:
        return True
    frame = sys._getframe(1)  # pyright: ignore[reportPrivateUsage]
    file, module = frame.f_code.co_filename, str(frame.f_globals.get("__name__"))
    if is_library(file) and module.partition(".")[0] not in _packages:
        return True
    with suppress(RuntimeError):  # no loop is running
        if future is asyncio.current_task():
            return True
    error = _TruthTest(
        f"a future or task always counts as true: `await` is missing ({file}:{frame.f_lineno})"
    )
    error.future = future
    found.append(error)
    if not hasattr(future, "_is_tested"):
        cls: type = type(future)
        future.__class__ = _tested(cls)
    return True


class Future(asyncio.Future[Any]):
    """A future that reports truth tests."""

    __slots__ = ()
    __bool__ = _is_true


class Task(asyncio.Task[Any]):
    """A task that reports truth tests."""

    __slots__ = ()
    __bool__ = _is_true


def _create_future(loop: asyncio.AbstractEventLoop) -> Future:
    return Future(loop=loop)


def watch_futures(module: str) -> None:
    """Add truth tests of new futures to ``misuses`` from now on. ``module`` has a roles method."""
    _packages.add(module.partition(".")[0])
    setattr(asyncio.BaseEventLoop, "create_future", _create_future)  # noqa: B010
    setattr(asyncio.tasks, "Task", Task)  # noqa: B010  # the name that `create_task` looks up
    for cls in concurrent.futures.Future, getattr(asyncio.tasks, "_GatheringFuture", Future):
        setattr(cls, "__bool__", _is_true)  # noqa: B010
