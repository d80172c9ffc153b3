"""Gives the invocations that wait behind a blocking method back to the node.

The main thread starts invocations, and the watchdog's thread declines them. No invocation may be
both started and declined, because it would run twice. Each thread therefore writes its own variable
before it reads the other's, so the main thread needs the lock only while invocations are declined.
"""

from __future__ import annotations

from threading import Lock


class Starts:
    """Decides which invocations may start."""

    def __init__(self) -> None:
        """Let all invocations start."""
        self._started = 0  # the highest number that has come up
        self._declines = 0  # `decline` messages that the node has not confirmed
        self._declined_after = 0
        self._lock = Lock()

    def admit(self, number: int) -> bool:
        """Tell whether an invocation may start now. It can then no longer be declined."""
        if number > self._started:  # noqa: PLR1730  # faster than max()
            self._started = number
        if not self._declines:
            return True
        with self._lock:
            return number <= self._declined_after

    def is_declined(self, number: int) -> bool:
        """Tell whether an invocation is declined already."""
        if not self._declines:
            return False
        with self._lock:
            return number > self._declined_after

    def decline(self) -> int:
        """Decline the invocations after the returned number."""
        with self._lock:
            self._declines += 1
            if self._declines == 1:
                self._declined_after = self._started
            return self._declined_after

    def confirm(self) -> None:
        """Count the node's response to a decline. After the last one, invocations start again."""
        with self._lock:
            self._declines -= 1
