"""Looks after methods that take long without awaiting anything.

Nothing is noted per call: a thread looks now and then where the worker is. While it runs something, the
thread sends the answers that are there already, as their callers need not wait for the rest. If it is
still at the invocation that it was at when the thread last looked, the node is told, and gets back
the invocations that have not started. It is also told that the worker lives: it ends those that are
silent for its ``worker-timeout``, which may be shorter than the method's ``timeout``.

When the latter is over, the thread sends this process SIGURG, a signal that does no harm if nobody
expects it. Its handler runs in the main thread, between two steps of the author's code, and raises an
exception there. A method that waits inside a C library is not reached; the node or the guard
(``guard.py``) ends such a worker. Time spent at a debugger's breakpoint does not count.
"""

from __future__ import annotations

import atexit
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from threading import get_ident  # bound before an application can let gevent patch it
from types import FrameType

from . import guard
from .connection import Connection
from .debugging import pauses
from .decorators import Terms
from .durations import seconds
from .faults import TookTooLong, is_ours
from .forks import keep_private
from .invocations import Invocations
from .observing.observation import Observation
from .turn import Turn
from .waiting import in_time

_CALLS_AUTHORS = frozenset(
    f.__code__
    for f in (
        Turn.begin,
        Turn.start,
        Turn.surround,
        Turn.surround_async,
        Observation.__enter__,
        in_time,
    )
)
_PAUSE = 0.1  # s, between two looks
_PROMPTS = frozenset(
    {("pdb.py", "interaction"), ("debugging.py", "_open_pdb"), ("pydevd.py", "do_wait_suspend")}
)
"""Where debuggers wait at a breakpoint: pdb and ipdb; VS Code and PyCharm."""


class _Guard:
    """The worker's side of the guard process. The last guard also covers a hang at exit."""

    def __init__(self) -> None:
        self._running: tuple[subprocess.Popen[bytes], socket.socket] | None = None

    def start(self, node: Connection, longest: float) -> None:
        """Guard a connection. ``longest`` is the longest timeout of any method, in seconds."""
        link = node.link.fileno()
        arguments = map(str, (os.getpid(), link, longest))
        ours, theirs = socket.socketpair()
        ours.setblocking(False)
        keep_private(ours)
        with theirs:
            process = subprocess.Popen(
                [sys.executable, "-I", "-S", guard.__file__, *arguments],
                stdin=theirs.fileno(),
                stdout=subprocess.DEVNULL,
                pass_fds=[link],
            )
        self._running = process, ours

    def tell(self, message: bytes) -> None:
        """Send ``guard.ALIVE`` or ``guard.LATE``."""
        if running := self._running:
            with suppress(OSError):
                running[1].send(message)

    def stop(self) -> None:
        """End the guard, if there is one."""
        running, self._running = self._running, None
        if running:
            running[0].kill()
            running[0].wait()
            running[1].close()


_watched: dict[Connection, _Guard] = {}


def watch(node: Connection, invocations: Invocations | None) -> None:
    """Report pauses on a connection, and guard it if the node cannot kill this process."""
    pauses.report_to(node)
    _watched[node] = _Guard()
    try:
        if guard.is_needed(node.link):
            _watched[node].start(node, _longest_timeout(invocations))
    except OSError as error:
        print(
            f"troupe: cannot start the watchdog process for hung workers: {error}", file=sys.stderr
        )


def unwatch(node: Connection | None = None) -> None:
    """Let the process outlive a connection, or all of them."""
    for one in [node] if node else list(_watched):
        if its_guard := _watched.pop(one, None):
            its_guard.stop()


atexit.register(unwatch)  # runs after the application's exit functions


def at_breakpoint() -> bool:
    """Tell whether a debugger holds another thread."""
    if not pauses.are_reported and "pdb" not in sys.modules and "_pydevd_bundle" not in sys.modules:
        return False
    frames = sys._current_frames()  # pyright: ignore[reportPrivateUsage]
    frames.pop(get_ident(), None)
    frame: FrameType | None
    for frame in frames.values():
        while frame is not None:
            if (os.path.basename(frame.f_code.co_filename), frame.f_code.co_name) in _PROMPTS:
                return True
            frame = frame.f_back
    return False


def _longest_timeout(invocations: Invocations | None) -> float:
    """Return the longest timeout of any method. Hooks and undecorated methods have the default."""
    kinds = list(invocations.kinds.values()) if invocations else []
    methods = [method for kind in kinds for method in kind.methods.values()]
    return max(map(seconds, [Terms.timeout, *(method.terms.timeout for method in methods)]))


def _interrupt(_: int, frame: FrameType | None) -> None:
    """Raise TookTooLong if the interrupted frame belongs to an author's method."""
    inner = None
    while frame is not None:
        if frame.f_code is Connection.send.__code__:
            return  # half a frame would be the end of the connection
        if frame.f_code in _CALLS_AUTHORS and inner is not None and not is_ours(inner.f_code):
            raise TookTooLong
        inner, frame = frame, frame.f_back


@contextmanager
def watched(
    node: Connection,
    invocations: Invocations | None = None,
    send: Callable[[], None] = lambda: None,
    decline: Callable[[], None] = lambda: None,
) -> Generator[None]:
    """Watch the calls that this thread runs.

    ``send`` sends the finished answers, and ``decline`` gives back the invocations that have not
    started.
    """
    here = get_ident()
    over = threading.Event()

    def look() -> None:
        call, since = None, 0.0
        before, told = 0, False  # the invocation of the last look, and whether the node knows of it
        while not over.wait(_PAUSE):
            turn = invocations.turn if invocations else None
            invocation = turn.invocation.number if turn else 0
            paused = pauses.is_inspected or at_breakpoint()
            pauses.note(paused=paused)
            if paused or (turn and turn.call) is not call:
                call, since = turn and turn.call, time.monotonic()
            late = turn and time.monotonic() - since >= seconds(turn.method.terms.timeout)
            if turn or paused:
                for its_guard in list(_watched.values()):
                    its_guard.tell(guard.LATE if late else guard.ALIVE)
            with suppress(OSError):  # the thread that receives finds out that the node has gone
                if turn:
                    send()
                if turn and invocation == before and not late:
                    node.send('{"pong":[]}', f'{{"busy":[{invocation}]}}')
                    told = True
                    if not paused:
                        decline()
                    for other in set(_watched) - {node}:  # the method may block the tasks' loop
                        other.send('{"pong":[]}')
                elif told and invocation != before:
                    node.send('{"busy":[]}')
                    told = False
            before = invocation
            if late:
                signal.pthread_kill(here, signal.SIGURG)

    signal.signal(signal.SIGURG, _interrupt)
    watch(node, invocations)
    thread = threading.Thread(target=look, name="troupe-watchdog", daemon=True)
    vars(thread)["pydev_do_not_trace"] = True  # VS Code and PyCharm pause all other threads
    thread.start()
    try:
        yield
    finally:
        over.set()
