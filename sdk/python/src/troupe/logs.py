"""Sends what authors log to the node, whose log names the entity that was at work."""

from __future__ import annotations

import logging
import os
import sys
import threading
from collections.abc import Generator
from contextlib import contextmanager
from types import TracebackType
from typing import Any, TypeAlias

from .connection import Connection
from .errands import Errands
from .faults import whole
from .forks import exit_child
from .turn import Turn
from .values.jsontext import write_line

_Trace: TypeAlias = (
    "tuple[type[BaseException], BaseException, TracebackType | None] | tuple[None, None, None]"
)


class _Format(logging.Formatter):
    def formatException(self, ei: _Trace) -> str:
        """Return the traceback without the frames of this package."""
        return "" if ei[1] is None else whole(ei[1])


class NodeLog(logging.Handler):
    """Sends what entities log to the node, at once. The rest goes to stderr, which the node reads."""

    def __init__(self, errands: Errands, connection: Connection) -> None:
        """Name the entity that the present thread is at."""
        super().__init__()
        self.setFormatter(_Format())
        self._errands = errands
        self._connection = connection
        self._thread = threading.get_ident()

    @property
    def turn(self) -> Turn | None:
        """The turn of the entity that the present thread runs, if it runs one."""
        is_worker = threading.get_ident() == self._thread and os.getpid() == self._connection.pid
        return self._errands.turn if is_worker else None

    def say(self, level: str, text: str) -> bool:
        """Write to the node's log as the entity at work. Returns whether that was possible."""
        turn = self.turn
        if turn is None:
            return False
        try:
            self._connection.send(f'{{"log":[[{turn.errand},"{level}",{write_line(text)}]]}}')
        except OSError:  # the node has gone; the next answer finds that out
            return False
        return True

    def emit(self, record: logging.LogRecord) -> None:
        """Write a line, or some."""
        text = self.format(record)
        level = "debug" if record.levelno < logging.INFO else "info"
        if record.levelno >= logging.WARNING:
            level = "warn" if record.levelno < logging.ERROR else "error"
        if not self.say(level, text):
            print(f"{record.levelname.lower()}: {text}", file=sys.stderr)


@contextmanager
def to_node(errands: Errands, connection: Connection) -> Generator[None]:
    """Have the node's log get what is printed, and logged, unless the author has set up ``logging``."""
    log = NodeLog(errands, connection)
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
    to_file, rest = stdout.write, ""

    def say(text: str) -> int:
        nonlocal rest
        if log.turn is None:
            return int(to_file(text))
        *lines, last = (rest + text).split("\n")
        for line in lines:
            if not log.say("info", line):
                to_file(f"{line}\n")
        rest = last
        return len(text)

    stdout.write = say
    try:
        yield
    finally:
        del stdout.write
        to_file(rest)
