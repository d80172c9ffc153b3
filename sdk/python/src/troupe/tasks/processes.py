"""Runs the tasks of a worker that the node did not start.

The task process and the spares run this process's command with the role ``tasks``
(docs/reference/worker-protocol.md#task-processes). The task process connects while its parent is
connected, and outlives the connection, so that it keeps its code. Each one's own guard kills it if
it hangs.

The files on disk may have changed without a reload. So each process gets the digests of the deployed
files, and exits if one of them differs. The first task process adds its own, because an application
may import more for its tasks.

Files that open a port, for example, cannot be loaded twice. If the task process fails before one has
ever worked, the worker runs the tasks itself. A failure at the start can be chance, so it gets a
second try.
"""

from __future__ import annotations

import fcntl
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from threading import TIMEOUT_MAX, Event, RLock, Thread, Timer

from ..connection import WAKE_S
from ..forks import keep_private
from ..sources import Sources
from .parent import DEPLOYED, LOAD_TIMEOUT, PARENT, SPARE, Link

_PAUSE_MIN, _PAUSE_MAX = 0.1, 10.0  # s, between two starts of the task process
_LEAVING_S = 2.0  # for a task process to confirm that it leaves
_SETTLING_S = 0.5  # after loading, in which the first task process gets no attempt to lose
_LOADING_S = 20.0  # for a task process or spare to load, plus five times what its parent took
_FOREVER_S = 1e9  # faulthandler refuses much longer times
_STEADY_S = 10.0  # after loading, from which a task process counts as working
_SHARING = (
    "so this worker runs its tasks in the process of its methods. A task that blocks or crashes now "
    "stops the methods and the other tasks too. To avoid that, skip code that can run only once, "
    'such as opening a port, when the variable TROUPE_WORKER_ROLE is "tasks"'
)


@contextmanager
def _tied_group(leader: int) -> Generator[None]:
    """Have Linux kill a process group when this process dies, even if the group's leader hangs.

    When one end of a pipe closes, the kernel signals the owner of the other. Both ends are armed,
    because they close in no particular order.
    """
    reading, writing = os.pipe()
    with open(reading, "rb", 0) as first, open(writing, "wb", 0) as second:
        for end in first, second:
            keep_private(end)
            with suppress(AttributeError, OSError):  # elsewhere, the leader kills its group
                fcntl.fcntl(end, fcntl.F_SETSIG, signal.SIGKILL)
                fcntl.fcntl(end, fcntl.F_SETOWN, -leader)
                fcntl.fcntl(end, fcntl.F_SETFL, os.O_ASYNC)
        yield


def _end_group(leader: int) -> None:
    """Kill what an ended process has left. In a container, only this process can reap it."""
    with suppress(OSError):
        os.killpg(leader, signal.SIGKILL)
        while True:
            os.waitpid(-leader, 0)


class TaskProcesses:
    """The processes that this worker has started. A thread waits for each."""

    def __init__(
        self, say: Callable[[str], None], sources: Sources, load_timeout: float | None = None
    ) -> None:
        """Note how this process was started, before the application can change that."""
        self.on_connect: Callable[[str | None], None] = lambda _: None
        """Gets the result of each attempt of the task process to connect: why it has failed."""
        self.on_unfit: Callable[[], None] = lambda: None
        """Called if the tasks cannot have a process of their own."""
        self._say = say
        self._sources = sources
        self._deployed: set[str] = set()  # digests
        self._is_judged = False  # a task process has loaded the files
        self._environment = {**os.environ, "TROUPE_WORKER_ROLE": "tasks"}
        self._directory = os.getcwd()
        self._lock = RLock()
        self._threads: list[Thread] = []
        self._links: set[Link] = set()
        self._regular: Link | None = None  # to the newest task process
        self._order = "wait"
        self._leaves, self._has_left = Event(), Event()
        self._began_at, self._loading_s = time.monotonic(), load_timeout or 0.0
        self._settled = Event()  # or given up
        self._timer: Timer | None = None  # ends the loading or the settling of a task process
        self._is_stuck = False  # the newest task process was killed while loading
        self._loaded_at: float | None = None  # of the newest task process
        self._has_worked = False  # the newest task process has been given an attempt

    def note_loaded(self) -> None:
        """Note that this process has loaded the application."""
        self._loading_s = self._loading_s or _LOADING_S + 5 * (time.monotonic() - self._began_at)
        self._deployed = self._sources.digests()

    def start(self) -> None:
        """Start the task process, and wait until it has loaded the files and settled, or is unfit."""
        self._start_thread(self._keep)
        while not self._settled.wait(WAKE_S):
            pass

    def start_spare(self) -> None:
        """Start a spare, without waiting for it."""
        self._start_thread(self._run_spare)

    def set_serving(self, serves: bool) -> None:
        """Tell the task process whether it should be connected."""
        self._give_order("serve" if serves else "wait")

    def leave(self) -> None:
        """Have the task process finish and exit. Returns when it has told the node, or is blocked."""
        self._leaves.set()
        self._give_order("leave")
        if self._regular:
            self._has_left.wait(_LEAVING_S)

    def abort(self) -> None:
        """End the processes without finishing their attempts."""
        self._leaves.set()
        for link in self._links.copy():
            with suppress(OSError):
                link.end.shutdown(socket.SHUT_WR)

    def wait(self) -> None:
        """Block until all processes have exited."""
        while thread := next(filter(Thread.is_alive, self._threads), None):
            thread.join(WAKE_S)

    def _give_order(self, order: str) -> None:
        with self._lock:
            self._order = "leave" if self._leaves.is_set() else order
            if self._regular:
                self._regular.send(self._order)

    def _start_thread(self, target: Callable[[], None]) -> None:
        thread = Thread(target=target, name="troupe-tasks", daemon=True)
        with self._lock:
            thread.start()
            self._threads = [*filter(Thread.is_alive, self._threads), thread]

    def _spawn(self, variables: dict[str, str], *tie: int) -> subprocess.Popen[bytes]:
        if self._is_judged or SPARE in variables:
            variables = {**variables, DEPLOYED: ",".join(self._deployed)}
        return subprocess.Popen(
            [sys.executable, *sys.orig_argv[1:]],
            stdin=subprocess.DEVNULL,
            cwd=self._directory,
            env={**self._environment, **variables},
            pass_fds=tie,
            start_new_session=bool(tie),
        )

    def _run_tied(self, variables: dict[str, str], attend: Callable[[Link, int], None]) -> int:
        """Run a process that ends with this thread, and return its exit code."""
        ours, theirs = socket.socketpair()
        with ours:
            link = Link(ours)
            with theirs:
                process = self._spawn({**variables, PARENT: str(theirs.fileno())}, theirs.fileno())
            self._links.add(link)
            with _tied_group(process.pid):
                attend(link, process.pid)
                code = process.wait()
            self._links.discard(link)
        _end_group(process.pid)
        return code

    def _run_spare(self) -> None:
        variables = {SPARE: "1", LOAD_TIMEOUT: str(min(self._loading_s, _FOREVER_S))}
        try:
            if self._regular:
                self._run_tied(variables, lambda _link, _pid: None)
            else:  # this process runs tasks itself, whose crash must not end the spare's attempts
                self._spawn(variables).wait()
        except OSError as error:
            self._say(f"cannot start a spare task process: {error}")

    def _set_timer(self, seconds: float = 0, action: Callable[[], None] | None = None) -> None:
        """Replace the timer."""
        if self._timer:
            self._timer.cancel()
            self._timer.join()
            self._timer = None
        if action:
            self._timer = Timer(min(seconds, TIMEOUT_MAX), action)
            self._timer.daemon = True
            self._timer.start()

    def _kill_stuck(self, pid: int) -> None:
        self._is_stuck = True
        with suppress(OSError):
            os.killpg(pid, signal.SIGKILL)

    def _judge(self, digests: set[str], pid: int) -> bool:
        """Take the first task process's files as deployed, or kill it if the files have changed."""
        is_first, self._is_judged = not self._is_judged, True
        if is_first and not digests <= self._deployed and self._sources.are_stale():
            with suppress(OSError):
                os.killpg(pid, signal.SIGKILL)
            return False
        self._deployed = self._deployed | digests
        return True

    def _attend(self, link: Link, pid: int) -> None:
        """Handle the reports of a task process until it has ended."""
        with self._lock:
            self._regular = link
            self._give_order(self._order)
        self._set_timer(self._loading_s, lambda: self._kill_stuck(pid))
        for name, *values in link:
            if name == "loaded" and self._judge(set(values), pid):
                self._loaded_at = time.monotonic()
                self._set_timer(_SETTLING_S, self._settled.set)
            elif name == "working":
                self._has_worked = True
            elif name == "connected":
                self.on_connect(*values)
            elif name == "spare":
                self.start_spare()
            elif name == "leaving":
                self._has_left.set()

    def _keep(self) -> None:
        """Replace the task process whenever it ends. The pauses grow until one works."""
        pause, is_proven, is_first = 0.0, False, True
        while not self._leaves.wait(pause):
            code, how = self._run_regular()
            if self._leaves.is_set():
                break
            why, loaded_at = f"the process for tasks {how}", self._loaded_at
            if is_first and not self._is_stuck and not self._settled.is_set():
                is_first = False
                self._say(f"{why}; starting another")
                continue
            if self._has_worked or (loaded_at and time.monotonic() - loaded_at > _STEADY_S):
                pause, is_proven = 0.0, True
            elif not is_proven and (loaded_at is None or code != -signal.SIGKILL):
                when = "just after" if loaded_at else "while"
                self._say(f"WARNING: {why} {when} loading the same files, {_SHARING}")
                self.on_unfit()
                break
            self._say(f"{why}; starting another")
            self._settled.set()
            self.on_connect(why)
            pause = min(max(2 * pause, _PAUSE_MIN), _PAUSE_MAX)
        self._settled.set()
        self._has_left.set()

    def _run_regular(self) -> tuple[int | None, str]:
        """Run one task process. Returns its exit code, and a description of its end."""
        self._loaded_at, self._has_worked, self._is_stuck = None, False, False
        try:
            code = self._run_tied({}, self._attend)
        except OSError as error:
            return None, f"could not start ({error})"
        finally:
            self._set_timer()
        return code, self._describe_end(code)

    def _describe_end(self, code: int) -> str:
        if self._is_stuck:
            return f"exceeded --task-load-timeout ({self._loading_s:.0f} s)"
        return f"ended with status {code}"
