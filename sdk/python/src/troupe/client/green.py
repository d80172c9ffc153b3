"""Runs the client's event loop under gevent and eventlet, whose threads are greenlets.

There the loop, its locks and its sockets all cooperate with the application's greenlets. But asyncio
stores the running loop and task per operating system thread, so every greenlet would see them: Django
would refuse database access, and no second loop could run. So that state is swapped whenever the
loop's greenlet is entered or left.
"""

from __future__ import annotations

import _thread
import asyncio
import inspect
import os
import selectors
import sys
import threading
from collections.abc import Coroutine
from typing import Any

_outside: dict[object, tuple[Any, Any, Any]] = {}
"""By a loop's greenlet: the running loop, task and generator hooks that are swapped out."""
_traced: set[int] = set()  # ids of operating system threads


def is_green() -> bool:
    """Tell whether threads have been replaced with greenlets."""
    return "greenlet" in sys.modules and not inspect.isbuiltin(_thread.start_new_thread)


def _swap_task(task: object) -> object:
    """Replace the running loop's current task, and return the previous one."""
    tasks: Any = asyncio.tasks
    loop: object = asyncio._get_running_loop()
    return None if loop is None else tasks._swap_current_task(loop, task)


def _swap(greenlet: object) -> None:
    loop, task, hooks = _outside[greenlet]
    _outside[greenlet] = asyncio._get_running_loop(), _swap_task(None), sys.get_asyncgen_hooks()
    asyncio._set_running_loop(loop)
    _swap_task(task)
    sys.set_asyncgen_hooks(*hooks)


def _trace_switches(greenlets: Any) -> None:
    def switched(event: str, origin_and_target: tuple[object, object]) -> None:
        for greenlet in origin_and_target:
            if greenlet in _outside:
                _swap(greenlet)
        if previous is not None:
            previous(event, origin_and_target)

    if threading.get_native_id() not in _traced:
        _traced.add(threading.get_native_id())
        previous = greenlets.settrace(switched)


def _selector() -> selectors.BaseSelector:
    """Return a selector that stops its loop in a forked child: greenlets survive a fork."""
    pid = os.getpid()

    class Selector(selectors.DefaultSelector):  # looked up now, as it may be patched after import
        def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
            try:
                return super().select(timeout)
            finally:
                if os.getpid() != pid:
                    threading.Event().wait()

    return Selector()


def run(main: Coroutine[Any, Any, None]) -> None:
    """Do what ``asyncio.run`` does, without other greenlets noticing."""
    greenlets: Any = sys.modules["greenlet"]
    _trace_switches(greenlets)
    this = greenlets.getcurrent()
    _outside[this] = None, None, (None, None)
    _swap(this)
    loop = asyncio.SelectorEventLoop(_selector())
    try:
        loop.run_until_complete(main)
        loop.run_until_complete(_cancel_others())
        loop.run_until_complete(loop.shutdown_asyncgens())
    finally:
        _swap(this)
        del _outside[this]
        loop.close()


async def _cancel_others() -> None:
    others = asyncio.all_tasks() - {asyncio.current_task()}
    for task in others:
        task.cancel()
    await asyncio.gather(*others, return_exceptions=True)
