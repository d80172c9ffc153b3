"""Sends what authors log to the node, whose log names the entity that was at work."""

from __future__ import annotations

import logging
import os
import sys
import threading
from collections.abc import Callable, Generator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from types import TracebackType
from typing import Any, TypeAlias

from .connection import Connection
from .errands import Errands
from .faults import whole
from .forks import exit_child
from .values.jsontext import write_line

_Trace: TypeAlias = (
    "tuple[type[BaseException], BaseException, TracebackType | None] | tuple[None, None, None]"
)
_Say: TypeAlias = Callable[[str, str], bool]  # gets the level and the text; see `send`

attempt_log: ContextVar[_Say | None] = ContextVar("attempt_log", default=None)


def send(node: Connection, number: int, level: str, text: str) -> bool:
    """Log for an errand or an attempt. Returns whether that was possible."""
    try:
        node.send(f'{{"log":[[{number},"{level}",{write_line(text)}]]}}')
    except OSError:  # the node has gone; the next answer finds that out
        return False
    return True


class _Unfinished(threading.local):
    line = ""


class _Format(logging.Formatter):
    def formatException(self, ei: _Trace) -> str:
        """Return the traceback without the frames of this package."""
        return "" if ei[1] is None else whole(ei[1])


class NodeLog(logging.Handler):
    """Sends what entities log to the node, at once. The rest goes to stderr, which the node reads."""

    def __init__(self, connection: Connection, errands: Errands | None) -> None:
        """Name the entity that the present thread is at."""
        super().__init__()
        self.setFormatter(_Format())
        self._errands = errands
        self._connection = connection
        self._thread = threading.get_ident()

    def speaker(self) -> _Say | None:
        """Return a function that logs for the current entity or attempt, if there is one."""
        if os.getpid() != self._connection.pid:
            return None
        turn = self._errands.turn if self._errands else None
        if turn and threading.get_ident() == self._thread:
            return partial(send, self._connection, turn.errand.number)
        return attempt_log.get()

    def emit(self, record: logging.LogRecord) -> None:
        """Write a line, or some."""
        text = self.format(record)
        level = "debug" if record.levelno < logging.INFO else "info"
        if record.levelno >= logging.WARNING:
            level = "warn" if record.levelno < logging.ERROR else "error"
        if not (say := self.speaker()) or not say(level, text):
            print(f"{record.levelname.lower()}: {text}", file=sys.stderr)


@contextmanager
def to_node(connection: Connection, errands: Errands | None = None) -> Generator[None]:
    """Have the node's log get what is printed, and logged, unless the author has set up ``logging``."""
    log = NodeLog(connection, errands)
    root = logging.getLogger()
    if not root.handlers:
        root.addHandler(log)
        root.setLevel(logging.INFO)

    def end_child(record: logging.LogRecord) -> bool:
        """End a forked child whose exception, such as SystemExit, has left its method."""
        if record.exc_info and os.getpid() != connection.pid:
            exit_child()
        return True

    logging.getLogger("troupe").addFilter(end_child)
    try:
        with _printed(log):
            yield
    finally:
        root.removeHandler(log)
        logging.getLogger("troupe").removeFilter(end_child)


@contextmanager
def _printed(log: NodeLog) -> Generator[None]:
    """Have the node's log name the entity that prints a line.

    Only ``write`` is replaced: in all else stdout stays the file that it is.
    """
    stdout: Any = sys.stdout
    to_file, rest = stdout.write, _Unfinished()

    def say(text: str) -> int:
        if (speaker := log.speaker()) is None:
            return int(to_file(text))
        *lines, last = (rest.line + text).split("\n")
        for line in lines:
            if not speaker("info", line):
                to_file(f"{line}\n")
        rest.line = last
        return len(text)

    stdout.write = say
    try:
        yield
    finally:
        del stdout.write
        to_file(rest.line)
