"""Tracks the work that an async task hands to threads, as with ``asyncio.to_thread``.

Cancelling the coroutine does not stop such a thread, so the attempt keeps its slot until it has ended.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextvars import ContextVar
from typing import Any, TypeVar

T = TypeVar("T")

_jobs: ContextVar[set[Future[Any]]] = ContextVar("troupe_offloaded")


class Executor(ThreadPoolExecutor):
    """The event loop's default executor."""

    def submit(self, fn: Callable[..., T], /, *args: Any, **kwargs: Any) -> Future[T]:
        """Run a function in a thread, on behalf of the current attempt if there is one."""
        job = super().submit(fn, *args, **kwargs)
        if (jobs := _jobs.get(None)) is not None:
            jobs.add(job)
            job.add_done_callback(jobs.discard)
        return job


def track() -> None:
    """Begin to track the jobs of the current coroutine, and of those that it starts."""
    _jobs.set(set())


async def wait() -> None:
    """Wait until the tracked jobs have ended."""
    jobs = [asyncio.wrap_future(job) for job in _jobs.get().copy()]
    if jobs:
        await asyncio.gather(*jobs, return_exceptions=True)
