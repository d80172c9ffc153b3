"""A worker process with loaded kinds and tasks: its connection, its reloads and its end."""

from __future__ import annotations

import os
import signal
import sys
import time
from collections.abc import Generator
from contextlib import contextmanager, suppress
from functools import partial
from threading import Lock, Thread
from typing import NamedTuple

from .connection import Connection, connect
from .loading import Application
from .observing.tracing import flush_spans
from .session import NodeTooOld, Session, TurnedAway
from .sources import Sources
from .succession import Succession
from .tasks.combined import CombinedWorker
from .tasks.parent import Parent
from .tasks.processes import TaskProcesses
from .tasks.runner import Runner
from .watchdog import unwatch
from .worker import Worker

_PAUSE_MIN, _PAUSE_MAX = 0.1, 10.0  # s, between attempts to connect
_STALE_PAUSE = 2.0  # s, between two looks at the source files


def say(text: str) -> None:
    """Print a message of the worker itself."""
    print(f"troupe: {text}", file=sys.stderr)


class _Stopped(BaseException):
    """The process was asked to end while it had no connection."""


class Relatives(NamedTuple):
    """The other processes of a worker."""

    succession: Succession
    parent: Parent | None  # the worker that has started this process to run its tasks
    children: TaskProcesses


class Program:
    """Connects, and works, once or again and again."""

    def __init__(
        self, files: list[str], app: Application, role: str, sources: Sources, relatives: Relatives
    ) -> None:
        """Serve what was loaded from these files. ``role`` is "kinds", "tasks", or "" for both."""
        self._succession, self._parent, self._children = relatives
        code = self._code = sources.version(app.files)
        reloads = self._succession.is_possible and not self._parent
        self._about = {"program": " ".join(files), "code": code, "reloads": reloads, "checks": True}
        if any(kind.indexes for kind in app.kinds.values()):
            self._about["packages"] = sources.packages()
        if self._succession.replaces:
            self._about["replaces"] = self._succession.replaces
        self._sources = sources
        self._has_task_process = bool(not role and app.kinds and app.tasks)
        self._shares = False  # the task process has failed, so the tasks run here
        self._reloading = Lock()
        self._app = app
        self._role = role
        self._worker: Session | None = None  # set only after its `hello`
        self._leaves = False
        self._is_interruptible = False

    def leave(self, number: int) -> None:
        """End when all invocations and attempts are done; with a second signal, at once."""
        signal.signal(number, signal.SIG_DFL)
        self._leaves = True
        if self._is_interruptible:
            self._is_interruptible = False
            raise _Stopped
        self._leave_if_over()

    def _leave_if_over(self) -> None:
        """Have the session leave. Call this after setting either the session or a reason to end."""
        if (worker := self._worker) and self._is_over():
            Thread(target=self._finish, args=(worker,), name="troupe-leave", daemon=True).start()

    def _finish(self, worker: Session) -> None:
        """Leave the node. Without a successor, the kinds stay for the attempts that call them."""
        if self._has_task_process and not self._succession.is_replaced:
            self._children.leave()
            self._children.wait()
        worker.leave()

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
        self._children.note_loaded()
        if self._parent:
            if other := self._sources.find_changed(self._parent.deployed):
                say(
                    f"{other} differs from the deployed code, so this process runs no tasks: "
                    "run `troupe reload`, or restore the file"
                )
                sys.stderr.flush()
                os._exit(1)  # the application's threads would delay an ordinary exit
            self._parent.follow(self._leave_with_parent, self._sources.digests())
        is_well = True
        with suppress(_Stopped):
            if self._has_task_process:
                self._start_task_process()
            is_well = self._work_on(address) if reconnect else self._work(address)
        flush_spans()
        if self._has_task_process:
            unwatch()  # the attempts may take hours, which is no hang
        self._children.leave()
        self._children.wait()
        self._succession.finish(lambda: self._leaves)
        return 0 if is_well else 1

    def _start_task_process(self) -> None:
        """Load the tasks first, so that new methods do not start the tasks of a predecessor."""
        self._children.on_connect = self._succession.report
        self._children.on_unfit = self._take_tasks
        with self._interruptible():
            self._children.start()

    def _take_tasks(self) -> None:
        self._shares = True
        if isinstance(worker := self._worker, CombinedWorker):
            worker.take_tasks()

    def _leave_with_keeper(self) -> None:
        was_leaving, self._leaves = self._leaves, True
        self._leave_if_over()
        if self._is_interruptible and not was_leaving:
            os.kill(os.getpid(), signal.SIGTERM)

    def _leave_with_parent(self) -> None:
        if isinstance(runner := self._worker, Runner):
            runner.ask_to_leave()  # now, because the parent reports a reload next
        self._leave_with_keeper()

    def _welcomed(self, worker: Session) -> None:
        if self._shares:
            self._take_tasks()
        elif self._has_task_process:
            self._children.set_serving(True)
        else:
            self._succession.report(None)
        if self._parent:
            self._parent.tell("connected", None)
        elif "stale" in worker.features:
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
            self._children.leave()  # first, so that later tasks cannot get the old code
            worker.report_replaced()
            current = self._worker or worker
            self._leave_if_over()
            # Long attempts must not hide the death of the successor from the service manager.
            if self._app.tasks and self._succession.await_successors() and not self._leaves:
                self._children.abort()
                current.abort()

        Thread(target=replace, name="troupe-reload", daemon=True).start()

    def _is_over(self) -> bool:
        return self._leaves or self._succession.is_replaced

    def _fail(self, why: str, *, fatal: bool = False) -> None:
        """Print why a connection has failed. A successor on trial does not try again."""
        say(why)
        if self._parent:
            self._parent.tell("connected", why)
        if fatal or self._succession.is_on_trial:
            self._succession.report(why)
            raise SystemExit(1)

    def _session(self, address: str, node: Connection) -> Session:
        kinds, tasks, parent = self._app.kinds, self._app.tasks, self._parent
        about = {**self._about, "changed_ms": self._sources.changed_ms()}
        if self._has_task_process:
            connect_tasks = partial(self._connect_tasks, address)
            return CombinedWorker({**about, "has_tasks": True}, kinds, node, connect_tasks)
        if self._role != "tasks" and kinds:
            return Worker({**about, "has_tasks": True} if tasks else about, kinds, node)
        is_spare = parent and parent.is_spare
        role = {"spare": True} if is_spare else {"spares": True, "supervised": bool(parent)}
        runner = Runner({**about, **role}, tasks, node)
        runner.on_spare = partial(parent.tell, "spare") if parent else self._children.start_spare
        if parent:
            runner.on_first_attempt = partial(parent.tell, "working")
        return runner

    def _connect_tasks(self, address: str) -> Runner:
        """Open a connection for tasks beside the kinds. It offers no spares, which would fail too."""
        about = {name: self._about[name] for name in ("program", "code")}
        runner = Runner(about, self._app.tasks, connect(address))
        runner.layers = self._app.layers
        runner.on_welcome = partial(self._succession.report, None)
        return runner

    def _work(self, address: str) -> bool:
        """Serve a node until the connection ends. Returns whether that was as it should be."""
        try:
            with self._interruptible():
                if self._parent:
                    self._parent.await_turn()
                node = connect(address)
        except OSError as error:
            self._fail(f"cannot connect to the node at {address}: {error}")
            return False
        try:
            worker = self._session(address, node)
            worker.layers = self._app.layers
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
            self._children.set_serving(False)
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
