"""The side of a task process or spare that another worker process has started.

See ``processes.py``. Orders and reports are lines of JSON on a socket, each a list that starts with
a name.
"""

from __future__ import annotations

import faulthandler
import json
import os
import signal
import socket
from collections.abc import Callable, Iterator
from contextlib import suppress
from threading import Event, Thread
from typing import Any

from ..connection import WAKE_S
from ..forks import keep_private

SPARE = "TROUPE_WORKER_SPARE"
"""Set in a spare."""
PARENT = "TROUPE_WORKER_PARENT"
"""The descriptor of the link, in a process that has to end with its parent."""
DEPLOYED = "TROUPE_WORKER_DEPLOYED"
"""The digests of the deployed files, separated by commas. The first task process gets none."""
LOAD_TIMEOUT = "TROUPE_WORKER_LOAD_TIMEOUT"
"""The seconds after which a spare that is still loading prints its stacks and exits."""
_PR_SET_PDEATHSIG = 1


class Link:
    """One end of the socket between a worker and a process that it has started."""

    def __init__(self, end: socket.socket) -> None:
        """Take over a connected socket."""
        end.set_inheritable(False)
        end.settimeout(None)
        keep_private(end)
        self.end = end

    def send(self, *message: object) -> None:
        """Send a message, unless the other process has ended. Any thread may call this."""
        with suppress(OSError):
            self.end.sendall(json.dumps(message).encode() + b"\n")

    def __iter__(self) -> Iterator[list[Any]]:
        """Yield messages until the other process has ended."""
        with suppress(OSError, ValueError), self.end.makefile("rb") as lines:
            yield from map(json.loads, lines)


class Parent:
    """The worker that has started this process."""

    @classmethod
    def find(cls) -> Parent | None:
        """Return the parent, if it is a worker. Call this before loading the application."""
        is_spare = os.environ.pop(SPARE, None) is not None
        descriptor = os.environ.pop(PARENT, None)
        link = Link(socket.socket(fileno=int(descriptor))) if descriptor else None
        return cls(link, is_spare=is_spare) if is_spare or link else None

    def __init__(self, link: Link | None, *, is_spare: bool) -> None:
        """End with the parent from now on, if there is a link to it."""
        self.is_spare = is_spare
        self.deployed = set(os.environ.pop(DEPLOYED, "").split(","))
        self._load_timeout = os.environ.pop(LOAD_TIMEOUT, None)
        if self._load_timeout:
            faulthandler.dump_traceback_later(float(self._load_timeout), exit=True)
        self._link = link
        self._serves = Event()
        self._leave: Callable[[], None] = lambda: os._exit(0)
        if is_spare:
            self._serves.set()
        if link:
            # The kernel also ends a process in which a library holds the interpreter's lock.
            with suppress(ImportError, AttributeError):
                import ctypes

                ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
            Thread(target=self._obey, args=(link,), name="troupe-parent", daemon=True).start()

    def _obey(self, link: Link) -> None:
        for (order,) in link:
            if order == "serve":
                self._serves.set()
            elif order == "wait":
                self._serves.clear()
            else:
                self._leave()
                link.send("leaving")
        os.killpg(0, signal.SIGKILL)  # this process leads its own group

    def follow(self, leave: Callable[[], None], digests: set[str]) -> None:
        """Report the loaded files. Another thread calls ``leave`` on that order."""
        if self._load_timeout:
            faulthandler.cancel_dump_traceback_later()
        self._leave = leave
        self.tell("loaded", *digests)

    def await_turn(self) -> None:
        """Block until the node has welcomed the parent."""
        while not self._serves.wait(WAKE_S):
            pass

    def tell(self, *report: object) -> None:
        """Send a report."""
        if self._link:
            self._link.send(*report)
