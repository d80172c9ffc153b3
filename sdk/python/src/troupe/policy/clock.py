"""Notices a roles method that reads the clock. A cached role would outlast its expiry.

``datetime.now`` cannot be replaced, so a profile function looks at the calls. That is slow. It is
used only for results that the node caches, and in strict mode.
"""

from __future__ import annotations

import re
import sys
import threading
from collections.abc import Callable, Generator
from contextlib import ExitStack
from types import FrameType, coroutine
from typing import Any

from .misuse import misuses

# Functions such as gmtime also convert a given time, and a profile function sees no arguments.
_TIME = re.compile(r"(time|monotonic|perf_counter|clock_gettime)(_ns)?")
_DATETIME = frozenset(("now", "utcnow", "today"))
_SCHEDULERS = frozenset(("asyncio", "queue", "selectors", "threading", "troupe"))


def _is_clock(function: Any) -> bool:
    if function.__name__ in _DATETIME:
        return hasattr(function.__self__, "toordinal")
    return function.__module__ == "time" and _TIME.fullmatch(function.__name__) is not None


def _package(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def _is_incidental(frame: FrameType | None) -> bool:
    while frame is not None and _package(frame) not in ("logging", "importlib"):
        frame = frame.f_back
    return frame is not None


class _Watch(threading.local):
    """Adds clock reads to ``misuses`` while any ``with`` block is open in this thread."""

    tasks_started = 0
    _blocks = 0
    _previous: Any = None

    def __enter__(self) -> None:
        self._blocks += 1
        if self._blocks == 1:
            self._previous = sys.getprofile()
            sys.setprofile(self._on_event)

    def __exit__(self, *_: object) -> None:
        self._blocks -= 1
        if self._blocks == 0:
            sys.setprofile(self._previous if callable(self._previous) else None)

    def _on_event(self, frame: FrameType, event: str, function: Any) -> None:
        found = misuses.get()
        if found is None:
            return
        if event == "call" and frame.f_code.co_name == "create_task":
            self.tasks_started += 1
        elif event == "c_call" and _is_clock(function):
            if _package(frame) in _SCHEDULERS or _is_incidental(frame):
                return
            found.append(
                TypeError(
                    "a policy's roles method cannot read the time, because its result is cached: "
                    f"end a role with a reminder ({frame.f_code.co_filename}:{frame.f_lineno})"
                )
            )


_watch = _Watch()


def call_without_clock(function: Callable[..., Any], *arguments: Any) -> Any:
    """Call a roles method, and note its clock reads."""
    with _watch:
        return function(*arguments)


@coroutine
def await_without_clock(work: Any) -> Generator[Any, Any, Any]:
    """Await a roles method. While it waits, the watch stays on only if it has started tasks."""
    resume, value = work.send, None
    with ExitStack() as until_end:
        while True:
            started = _watch.tasks_started
            try:
                future = call_without_clock(resume, value)
            except StopIteration as end:
                return end.value
            if _watch.tasks_started != started:
                until_end.enter_context(_watch)
            try:
                resume, value = work.send, (yield future)
            except BaseException as why:  # noqa: BLE001  # passed on, as `await` does
                resume, value = work.throw, why
