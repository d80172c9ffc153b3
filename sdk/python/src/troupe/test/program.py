"""The program ``troupe-world``: where it is, and the line to it.

A test and its world speak in turn, in frames as docs/reference/c-testing.md describes them. To the worker
of this package the line is a connection to a node.
"""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
from collections.abc import Callable
from importlib.util import find_spec
from pathlib import Path

from ..connection import Connection
from ..frames import Done, done_of

_NAME = "troupe-world"


def find_program() -> str:
    """Return the path of troupe-world. Raises FileNotFoundError, which says how to get it."""
    server = find_spec("troupe_server")  # the environment may not be on the PATH
    if server is not None and server.origin is not None:
        return str(Path(server.origin).parent / "bin" / _NAME)
    found = shutil.which(_NAME)
    if found is None:
        raise FileNotFoundError(
            f"tests of kinds need the program {_NAME}, which is not on the PATH. It is installed next to the troupe "
            "command, for example by the troupe_server wheel; see Troupe's docs/install.md"
        )
    return found


class Line(Connection):
    """The connection to a program that runs a world."""

    def __init__(self, arguments: list[str], on_done: Callable[[list[Done]], None]) -> None:
        """Start the program. ``on_done`` is told what the worker has done."""
        command = [find_program(), *arguments]
        ours, theirs = socket.socketpair()
        with theirs:
            self._process = subprocess.Popen(command, stdin=theirs.fileno(), stdout=theirs.fileno())
        super().__init__(ours)
        self._on_done = on_done

    def send(self, *messages: str) -> None:
        """Send messages, of the worker or of the test."""
        if os.getpid() != self.pid:
            raise RuntimeError(
                "this world belongs to the parent process; open a new one after a fork"
            )
        for message in messages:
            if done := done_of(message):
                self._on_done(done)
        super().send(*messages)

    def fate(self) -> str:
        """Return how the program has ended, if the line has."""
        return f"{_NAME} exited with code {self._process.wait()}; see stderr"

    def close(self) -> None:
        """End the program, and with it the world."""
        super().close()
        if os.getpid() == self.pid:
            self._process.kill()
            self._process.wait()
