"""Reloads a worker that the node did not start.

The worker runs its own command again, and serves until that successor reports the node's welcome.
systemd or a container watches the first process, so that one cannot exit: it becomes the keeper
(``keeper.py``). Later workers simply exit when they have been replaced.

All successors share one end of a socket, the lifeline, and the first process has the other end. The
workers leave when the keeper closes its end, and the keeper exits when no worker is left.
"""

from __future__ import annotations

import atexit
import inspect
import json
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Callable
from contextlib import suppress
from threading import Thread

from . import keeper
from .forks import keep_private
from .sources import logical_directory

_INHERITED = "TROUPE_WORKER_SUCCESSOR"
_KEEPER = "TROUPE_KEEPER"
_WHY_MAX = 2000


def _private(link: socket.socket) -> socket.socket:
    link.set_inheritable(False)
    link.settimeout(None)
    keep_private(link)
    return link


class Succession:
    """A worker's links to its predecessor, its successor and the keeper."""

    def __init__(self) -> None:
        """Note how this process was started, before the application can change that."""
        self._keepers_end: socket.socket | None = None
        self._lifeline: socket.socket | None = None
        self._predecessor: socket.socket | None = None
        self.directory = logical_directory()
        self.replaces = ""  # the predecessor's code
        if inherited := os.environ.pop(_INHERITED, None):
            self.directory, self.replaces, lifeline, predecessor = json.loads(inherited)
            self._lifeline = _private(socket.socket(fileno=lifeline))
            self._predecessor = _private(socket.socket(fileno=predecessor))
        self._environment = {**os.environ, "PWD": self.directory}
        self._python = os.path.realpath(sys.executable)
        self._keeper = ""
        with suppress(OSError):  # the SDK may be installed without its sources
            self._keeper = inspect.getsource(keeper)  # this release may be deleted by then
        self.is_possible = bool(self._keeper)
        self.is_replaced = False

    @property
    def is_on_trial(self) -> bool:
        """Whether a predecessor still waits for this worker's report."""
        return self._predecessor is not None

    def report(self, why: str | None) -> None:
        """Tell a waiting predecessor why this worker cannot serve, or with None that it does."""
        predecessor, self._predecessor = self._predecessor, None
        if predecessor:
            with suppress(OSError), predecessor:
                predecessor.sendall(json.dumps(why and why[:_WHY_MAX]).encode() + b"\n")

    def follow_keeper(self, leave: Callable[[], None]) -> None:
        """Have another thread call ``leave`` when the keeper stops or dies."""

        def wait(lifeline: socket.socket) -> None:
            lifeline.recv(1)
            leave()

        if self._lifeline:
            Thread(target=wait, args=(self._lifeline,), name="troupe-keeper", daemon=True).start()

    def start_successor(self, code: str, timeout: float) -> str | None:
        """Start a successor, and wait until it serves. Returns why it does not, or None."""
        try:
            ours, theirs = map(_private, socket.socketpair())
            with ours:
                with theirs:
                    process = self._spawn(code, theirs)
                why = _await_report(process, ours, timeout)
        except OSError as error:
            return f"cannot start a new worker: {error}"
        if why is not None:
            process.kill()
            process.wait()
        self.is_replaced = why is None
        return why

    def _spawn(self, code: str, link: socket.socket) -> subprocess.Popen[bytes]:
        if self._lifeline is None:
            self._keepers_end, self._lifeline = map(_private, socket.socketpair())
        descriptors = self._lifeline.fileno(), link.fileno()
        return subprocess.Popen(
            sys.orig_argv,  # sys.executable could be in the previous release's virtual environment
            cwd=self.directory,
            env={**self._environment, _INHERITED: json.dumps([self.directory, code, *descriptors])},
            pass_fds=descriptors,
        )

    def await_successors(self) -> bool:
        """In the replaced first process, block until no successor is left. Elsewhere return False."""
        if self._keepers_end is None or self._lifeline is None:
            return False
        self._lifeline.close()
        self._keepers_end.recv(1)
        return True

    def finish(self, stops: Callable[[], bool]) -> None:
        """Become the keeper, if this is the first process and has been replaced."""
        if not self.is_replaced or self._keepers_end is None:
            return
        atexit._run_exitfuncs()  # pyright: ignore[reportPrivateUsage]
        sys.stdout.flush()
        signal.pthread_sigmask(signal.SIG_BLOCK, keeper.STOPS)
        for number in keeper.STOPS:  # the exec would lose a signal that another thread has caught
            signal.signal(number, signal.SIG_DFL)
        if stops():
            signal.raise_signal(signal.SIGTERM)  # stays pending for the keeper
        os.set_inheritable(lifeline := self._keepers_end.fileno(), True)
        script = f"import os; exec(os.environ['{_KEEPER}'])"
        os.execve(
            self._python,
            [self._python, "-I", "-S", "-c", script, str(lifeline)],
            {**self._environment, _KEEPER: self._keeper},
        )


def _await_report(
    process: subprocess.Popen[bytes], link: socket.socket, timeout: float
) -> str | None:
    link.settimeout(timeout)
    try:
        with link.makefile("rb") as lines:
            line = lines.readline()
        if not line:
            return f"the new worker ended with status {process.wait(timeout)}; see its log"
    except TimeoutError, subprocess.TimeoutExpired:
        return "the new worker did not start within worker-wait"
    why: str | None = json.loads(line)
    return why
