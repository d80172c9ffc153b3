"""Debuggers under ``troupe dev``: pdb in that command's terminal, or debugpy on a port.

The ``debug`` message tells the node not to time out the worker, and not to start another one. It
holds while pdb has paused the worker. With debugpy it holds all the time.
"""

from __future__ import annotations

import importlib
import io
import math
import os
import socket
import sys
import threading
import time
from contextlib import suppress
from typing import Any

from .connection import Connection

_TERMINAL = "TROUPE_DEV_TERMINAL"
_HOST = "127.0.0.1"
_STEP_S = 2.0  # a worker that runs for less than this between two prompts stays paused
_RETRY_S = 0.05


class _Pauses:
    """When a debugger last held the worker, and what the node knows of that."""

    def __init__(self) -> None:
        self.is_inspected = False
        self.are_reported = False
        self._last = -math.inf
        self._told: dict[Connection, bool] = {}
        self._lock = threading.Lock()

    def report_to(self, node: Connection) -> None:
        """Begin a connection, after its ``hello``."""
        with self._lock:
            self._told = {old: told for old, told in self._told.items() if old.link.fileno() >= 0}
            self._told[node] = False
        self.note(paused=False)

    def seconds_ago(self) -> float:
        """Return the time since the last pause, from which timeouts count again."""
        return 0 if self.is_inspected else time.monotonic() - self._last

    def note(self, *, paused: bool) -> None:
        """Record whether the worker is paused now. Any thread may call this."""
        if paused:
            self._last = time.monotonic()
        if not self.are_reported:
            return
        with self._lock:
            holds = paused or self.seconds_ago() < _STEP_S
            for node in [node for node, told in self._told.items() if told != holds]:
                self._told[node] = holds
                with suppress(OSError):
                    node.send('{"debug":[true]}' if holds else '{"debug":[false]}')


pauses = _Pauses()


def prepare(port: int | None) -> None:
    """Set up debugpy on the port, or else pdb if ``troupe dev`` offers its terminal."""
    terminal = os.environ.pop(_TERMINAL, "")
    pauses.are_reported = bool(port or terminal)
    if port:
        _start_debugpy(port)
    elif terminal and not os.environ.get("PYTHONBREAKPOINT"):
        _hook_breakpoint(terminal)


def _hook_breakpoint(terminal: str) -> None:
    debugger: Any = None

    def hook(*_: object, header: str | None = None, **__: object) -> None:
        nonlocal debugger
        pauses.note(paused=True)
        sys.settrace(None)  # or pdb would step through its own setup
        debugger = debugger or _open_pdb(terminal)
        if debugger is None:
            print("breakpoint() was skipped: `troupe dev` is not in the foreground")
            return
        if header is not None:
            debugger.message(header)
        debugger.set_trace(sys._getframe(1))  # pyright: ignore[reportPrivateUsage]

    sys.breakpointhook = hook


def _open_pdb(terminal: str) -> object:
    """Return a debugger on the terminal of ``troupe dev``, or None if that is not available."""
    import pdb  # noqa: T100

    class Debugger(pdb.Pdb):
        def do_EOF(self, arg: str) -> bool | None:
            self.message("end of input: continuing")
            return self.do_continue(arg)

    with socket.socket(socket.AF_UNIX) as link:
        link.connect(f"\0{terminal}")
        files = socket.recv_fds(link, 1, 2)[1]
    if not files:
        return None
    stdin, stdout = (
        io.TextIOWrapper(io.FileIO(file, mode), "utf-8", "replace", line_buffering=True)
        for file, mode in zip(files, "rw", strict=True)
    )
    print("The caller stops waiting at its deadline. To avoid that: --timeout 1h", file=stdout)
    return Debugger(stdin=stdin, stdout=stdout, nosigint=True)


def _is_free(port: int) -> bool:
    try:
        socket.create_server((_HOST, port)).close()
    except OSError:
        return False
    return True


def _start_debugpy(port: int) -> None:
    """Listen now, or as soon as the worker that this one replaces has released the port."""
    os.environ.setdefault("PYDEVD_DISABLE_FILE_VALIDATION", "1")
    try:
        debugpy = importlib.import_module("debugpy")
    except ImportError:
        raise SystemExit(
            "troupe: --inspect needs debugpy: run `python3 -m pip install debugpy`, or use "
            "breakpoint() without --inspect"
        ) from None
    pauses.is_inspected = True
    debugpy.configure(subProcess=False)

    def listen() -> None:
        while not _is_free(port):
            time.sleep(_RETRY_S)
        debugpy.listen((_HOST, port))
        print(f"Debugger listening on {_HOST}:{port} (debugpy)", file=sys.stderr)

    sys.breakpointhook = debugpy.breakpoint
    if _is_free(port):
        listen()
    else:
        threading.Thread(target=listen, name="troupe-debugpy", daemon=True).start()
