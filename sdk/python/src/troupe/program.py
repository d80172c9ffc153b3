"""A worker process with loaded kinds and tasks: its connections, its reloads and its end."""

from __future__ import annotations

import os
import signal
import sys
import time
from collections.abc import Generator, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from threading import Lock, Thread

from .connection import Connection, connect
from .features import NodeTooOld
from .loading import Application
from .session import Session, TurnedAway
from .sources import Sources
from .succession import Succession
from .tasks.combined import CombinedWorker
from .tasks.runner import Runner
from .tasks.spares import Spares
from .watchdog import unwatch
from .worker import Worker

_PAUSE_MIN, _PAUSE_MAX = 0.1, 10.0  # s, between attempts to connect
_STALE_PAUSE = 2.0  # s, between two looks at the source files


def say(text: str) -> None:
    """Print a message of the worker itself."""
    print(f"troupe: {text}", file=sys.stderr)


class _Stopped(BaseException):
    """The process was asked to end while it had no connection."""


class Program:
    """Connects, and works, once or again and again."""

    def __init__(
        self,
        files: list[str],
        app: Application,
        role: str,
        sources: Sources,
        succession: Succession,
        spares: Spares,
    ) -> None:
        """Serve what was loaded from these files. ``role`` is "kinds", "tasks", or "" for both."""
        code = self._code = sources.version(app.files)
        self._about = {"program": " ".join(files), "code": code, "reloads": succession.is_possible}
        self._about["checks"] = True
        if succession.replaces:
            self._about["replaces"] = succession.replaces
        self._sources = sources
        self._succession = succession
        self._spares = spares
        self._reloading = Lock()
        self._app = app
        self._role = role
        self._worker: Session | None = None  # set only after its `hello`
        self._leaves = False
        self._is_interruptible = False

    def leave(self, number: int) -> None:
        """End when all errands and attempts are done; with a second signal, at once."""
        signal.signal(number, signal.SIG_DFL)
        self._leaves = True
        if self._is_interruptible:
            self._is_interruptible = False
            raise _Stopped
        self._leave_if_over()

    def _leave_if_over(self) -> None:
        """Have the session leave. Call this after setting either the session or a reason to end."""
        if (worker := self._worker) and self._is_over():
            Thread(target=worker.leave, name="troupe-leave", daemon=True).start()

    @contextmanager
    def _interruptible(self) -> Generator[None]:
        """Let a signal end a wait for the node with _Stopped. Elsewhere, signals raise nothing."""
        self._is_interruptible = True
        try:
            if self._leaves:
                raise _Stopped
            yield
        finally:
            self._is_interruptible = False

    def run(self, address: str, *, reconnect: bool) -> int:
        """Serve until the process has to end, and return its exit code."""
        self._succession.follow_keeper(self._leave_with_keeper)
        is_well = True
        with suppress(_Stopped):
            is_well = self._work_on(address) if reconnect else self._work(address)
        self._spares.wait()
        self._succession.finish(lambda: self._leaves)
        return 0 if is_well else 1

    def _leave_with_keeper(self) -> None:
        was_leaving, self._leaves = self._leaves, True
        self._leave_if_over()
        if self._is_interruptible and not was_leaving:
            os.kill(os.getpid(), signal.SIGTERM)

    def _welcomed(self, worker: Session) -> None:
        self._succession.report(None)
        if "stale" in worker.features:
            Thread(target=self._watch, args=(worker,), name="troupe-sources", daemon=True).start()

    def _watch(self, worker: Session) -> None:
        """Tell the node whenever the code on disk begins or ceases to differ."""
        stale = False
        while self._worker is worker:
            if self._sources.are_stale() != stale:
                stale = not stale
                worker.tell("stale", stale)
            time.sleep(_STALE_PAUSE)

    def _reload(self, worker: Session, timeout: float) -> None:
        def replace() -> None:
            with self._reloading:
                why = (
                    "the worker is stopping"
                    if self._is_over()
                    else self._succession.start_successor(self._code, timeout)
                )
            if why is not None:
                worker.tell("reloaded", why.encode(errors="replace").decode())
                return
            worker.report_replaced()
            current = self._worker or worker
            self._leave_if_over()
            # Long attempts must not hide the death of the successor from the service manager.
            if self._app.tasks and self._succession.await_successors() and not self._leaves:
                current.abort()

        Thread(target=replace, name="troupe-reload", daemon=True).start()

    def _is_over(self) -> bool:
        return self._leaves or self._succession.is_replaced

    def _fail(self, why: str, *, fatal: bool = False) -> None:
        """Print why a connection has failed. A successor on trial does not try again."""
        say(why)
        if fatal or self._succession.is_on_trial:
            self._succession.report(why)
            raise SystemExit(1)

    def _session(self, address: str, node: Connection) -> Session:
        kinds, tasks = self._app.kinds, self._app.tasks
        if self._role == "tasks" or not kinds:
            return self._runner(self._about, node)
        about = {**self._about, "has_tasks": True} if tasks else self._about
        if self._role == "kinds" or not tasks:
            return Worker(about, kinds, node)
        second = {name: about[name] for name in ("program", "code")}
        return CombinedWorker(about, kinds, node, lambda: self._runner(second, connect(address)))

    def _runner(self, about: Mapping[str, object], node: Connection) -> Runner:
        role = "spare" if self._spares.is_spare else "spares"
        runner = Runner({**about, role: True}, self._app.tasks, node)
        runner.on_spare = self._spares.start
        return runner

    def _work(self, address: str) -> bool:
        """Serve a node until the connection ends. Returns whether that was as it should be."""
        try:
            with self._interruptible():
                node = connect(address)
        except OSError as error:
            self._fail(f"cannot connect to the node at {address}: {error}")
            return False
        try:
            worker = self._session(address, node)
            worker.on_welcome = partial(self._welcomed, worker)
            worker.on_reload = partial(self._reload, worker)
            worker.greet()
            self._worker = worker
            self._leave_if_over()
            worker.run()
        except (TurnedAway, OSError) as error:
            self._fail(f"the node at {address} closed the connection: {error}")
            return False
        except NodeTooOld as error:
            self._fail(str(error), fatal=True)
        finally:
            self._worker = None
            node.close()
        return True

    def _work_on(self, address: str) -> bool:
        """Connect again whenever the connection ends, with growing pauses."""
        pause = _PAUSE_MIN
        while not self._is_over():
            began = time.monotonic()
            self._work(address)
            if time.monotonic() - began > _PAUSE_MAX:
                pause = _PAUSE_MIN
            if not self._is_over():
                unwatch()
                with self._interruptible():
                    time.sleep(pause)
                pause = min(2 * pause, _PAUSE_MAX)
        return True
