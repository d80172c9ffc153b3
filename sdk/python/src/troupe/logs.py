"""Sends what authors log to the node, whose log names the entity that was at work."""

from __future__ import annotations

import logging
import os
import sys
import threading
from collections.abc import Generator
from contextlib import contextmanager
from types import TracebackType
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from .connection import Connection
from .faults import whole
from .forks import exit_child
from .observing.api import CallInfo
from .observing.current import current_attempt, current_turn
from .values.jsontext import write, write_line

if TYPE_CHECKING:
    from .frames import InvocationCall
    from .tasks.attempt import Attempt
    from .turn import Turn

_Trace: TypeAlias = (
    "tuple[type[BaseException], BaseException, TracebackType | None] | tuple[None, None, None]"
)


class _Call(NamedTuple):
    turn: Turn
    call: InvocationCall

    @property
    def is_over(self) -> bool:
        return self.turn.call is not self.call or self.turn.made is None


class Speaker(NamedTuple):
    """Logs for one call or attempt."""

    node: Connection
    number: int  # of the invocation or attempt
    context: str  # the last element of its lines
    run: _Call | Attempt

    def say(self, level: str, text: str) -> bool:
        """Send a line. Returns whether that was possible."""
        try:
            self.node.send(
                f'{{"log":[[{self.number},"{level}",{write_line(text)}{self.context}]]}}'
            )
        except OSError:  # the node has gone; the next answer finds that out
            return False
        return True


def write_context(info: CallInfo) -> str:
    """Return the context of a line as a further element."""
    ids = {"trace_id": info.trace_id, "span_id": info.span_id} if info.trace else {}
    return "," + write({"entity": info.entity, "method": info.method, **ids})


# Printed text that still lacks its newline, by speaker and thread. The node takes whole lines.
unfinished: dict[tuple[Speaker, int], str] = {}


def send_unfinished() -> None:
    """Send the unfinished lines of calls and attempts that have ended. Any thread may call this."""
    for key in unfinished.copy():
        speaker = key[0]
        line = unfinished.pop(key, "") if speaker.run.is_over else ""
        if line and not speaker.say("info", line):
            print(line, file=sys.stderr)


class _Format(logging.Formatter):
    def formatException(self, ei: _Trace) -> str:
        """Return the traceback without the frames of this package."""
        return "" if ei[1] is None else whole(ei[1])


class NodeLog(logging.Handler):
    """Sends what entities log to the node, at once. The rest goes to stderr, which the node reads."""

    def __init__(self, connection: Connection) -> None:
        """Name the entity that the present thread is at."""
        super().__init__()
        self.setFormatter(_Format())
        self._connection = connection

    def speaker(self) -> Speaker | None:
        """Return the speaker for the current entity or attempt, if there is one."""
        if os.getpid() != self._connection.pid:
            return None
        if turn := current_turn():
            context = write_context(turn.info)
            return Speaker(
                self._connection, turn.invocation.number, context, _Call(turn, turn.call)
            )
        attempt = current_attempt.get()
        return attempt.speaker() if attempt else None

    def emit(self, record: logging.LogRecord) -> None:
        """Write a line, or some."""
        try:
            text = self.format(record)
        except Exception:  # noqa: BLE001
            self.handleError(record)  # as with other handlers, a bad format does not fail the call
            return
        level = "debug" if record.levelno < logging.INFO else "info"
        if record.levelno >= logging.WARNING:
            level = "warn" if record.levelno < logging.ERROR else "error"
        if not (speaker := self.speaker()) or not speaker.say(level, text):
            print(f"{record.levelname.lower()}: {text}", file=sys.stderr)


@contextmanager
def to_node(connection: Connection) -> Generator[None]:
    """Have the node's log get what is printed, and logged, unless the author has set up ``logging``."""
    log = NodeLog(connection)
    root, ours = logging.getLogger(), logging.getLogger("troupe")
    if not root.handlers:
        root.addHandler(log)
        root.setLevel(logging.INFO)

    def on_fault(record: logging.LogRecord) -> bool:
        """Send an exception to the node, however the author has configured ``logging``."""
        if record.exc_info and os.getpid() != connection.pid:
            exit_child()  # a forked child's exception, such as SystemExit, has left its method
        is_enabled = ours.isEnabledFor(record.levelno)
        reaches_log = is_enabled and ours.propagate and log in root.handlers
        if record.exc_info and not reaches_log and (log.speaker() or not is_enabled):
            log.emit(record)
        return True

    ours.addFilter(on_fault)
    try:
        with _printed(log):
            yield
    finally:
        root.removeHandler(log)
        ours.removeFilter(on_fault)


@contextmanager
def _printed(log: NodeLog) -> Generator[None]:
    """Have the node's log name the entity that prints a line.

    Only ``write`` is replaced: in all else stdout stays the file that it is.
    """
    stdout: Any = sys.stdout
    to_file = stdout.write

    def say(text: str) -> int:
        if (speaker := log.speaker()) is None:
            return int(to_file(text))
        key = speaker, threading.get_ident()
        *lines, last = (unfinished.pop(key, "") + text).split("\n")
        send_unfinished()  # earlier calls' lines come first
        for line in lines:
            if not speaker.say("info", line):
                to_file(f"{line}\n")
        if last:
            unfinished[key] = last
        return len(text)

    stdout.write = say
    try:
        yield
    finally:
        del stdout.write
        while unfinished:
            to_file(f"{unfinished.popitem()[1]}\n")
