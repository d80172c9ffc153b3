"""Serves kinds and tasks in one process, for a worker whose files cannot be loaded twice.

If the kinds have async methods, the tasks share their event loop, because a module's HTTP client
or pool works in only one loop. Otherwise the tasks get a thread, and methods run outside any loop.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from threading import Lock, Thread
from typing import Any

from ..connection import Connection
from ..kinds import Kind
from ..watchdog import unwatch, watch
from ..worker import Worker
from .runner import Runner


class CombinedWorker(Worker):
    """A worker that can take over the tasks from its task process."""

    def __init__(
        self,
        about: Mapping[str, Any],
        kinds: Mapping[str, Kind],
        node: Connection,
        connect: Callable[[], Runner],
    ) -> None:
        """Serve these kinds. ``connect`` opens the connection for tasks."""
        super().__init__(about, kinds, node)
        self._connect = connect
        self._runner: Runner | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._is_welcome = False
        self._error: Exception | None = None
        self._leaves = False
        self._opening = Lock()

    def _welcomed(self) -> None:
        if self._may_wait:
            self._loop = asyncio.get_running_loop()
        self._is_welcome = True
        super()._welcomed()

    def take_tasks(self) -> None:
        """Open the connection for tasks, once. Does nothing before the welcome. For any thread."""
        with self._opening:
            if self._leaves or self._runner or not self._is_welcome:
                return
            try:
                runner = self._connect()
                runner.greet()
            except OSError as why:
                self._error = why
                super().abort()
                return
            watch(runner.node, self.invocations)
            work = self._serve_tasks(runner)
            if self._loop:
                self._serving = asyncio.run_coroutine_threadsafe(work, self._loop)
            else:
                Thread(target=asyncio.run, args=(work,), name="troupe-tasks", daemon=True).start()
            self._runner = runner

    async def _serve_tasks(self, runner: Runner) -> None:
        try:
            await runner.serve()
        except Exception as why:  # noqa: BLE001
            self._error = why
        unwatch(runner.node)
        runner.node.close()
        if not runner.is_dismissed:  # exit or reconnect, instead of continuing without tasks
            super().abort()

    def run(self) -> None:
        """Serve until both connections have ended."""
        super().run()
        if self._error:
            raise self._error

    def _work(self) -> None:
        try:
            super()._work()
        finally:
            self._end_tasks()

    async def _work_side_by_side(self) -> None:
        try:
            await super()._work_side_by_side()
        finally:
            await asyncio.to_thread(self._end_tasks)

    def _end_tasks(self) -> None:
        """Let the attempts finish after a regular end of the kinds' connection, or abort them."""
        with self._opening:
            self._is_welcome = False
        if self._runner is None or self._runner.ended.is_set():
            return
        if self.is_dismissed or self._leaves:
            unwatch(self.node)
            self.node.close()
        else:
            self.abort()
        self._runner.leave()

    def report_replaced(self) -> None:
        """Refuse new attempts first, so that a task started after the reload gets the new code."""
        if self._runner:
            self._runner.ask_to_leave()
        super().report_replaced()

    def abort(self) -> None:
        """End both connections. Any thread may call this."""
        super().abort()
        if self._runner:
            self._runner.abort()

    def leave(self) -> None:
        """Finish the attempts first, because they may call this worker's kinds."""
        with self._opening:
            self._leaves = True
        if self._runner:
            self._runner.leave()
        super().leave()
