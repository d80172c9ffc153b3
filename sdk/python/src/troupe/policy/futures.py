"""Notices a roles method that tests a future or a task for truth, which could admit any user.

The classes of asyncio are written in C and cannot be changed, so its loops create subclasses
instead. An instance that the application constructs itself, as in ``asyncio.Future()``, is missed.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import sys
from typing import Any

from ..sources import is_library
from .misuse import misuses

_packages: set[str] = set()  # the packages with roles methods, which may be installed ones


def _is_true(_: object) -> bool:
    """Return True, as any future does. Libraries may test their own futures."""
    found = misuses.get()
    if found is None:
        return True
    frame = sys._getframe(1)  # pyright: ignore[reportPrivateUsage]
    file, module = frame.f_code.co_filename, str(frame.f_globals.get("__name__"))
    if not is_library(file) or module.partition(".")[0] in _packages:
        found.append(
            TypeError(
                "a future or task always counts as true: `await` is missing. To look for one in a "
                f"cache, use `is None` ({file}:{frame.f_lineno})"
            )
        )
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
