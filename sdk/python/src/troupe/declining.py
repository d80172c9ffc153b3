"""Gives the errands that wait behind a blocking method back to the node.

The main thread starts errands, and the watchdog's thread declines them. No errand may be both started
and declined, because it would run twice. Each thread therefore writes its own variable before it
reads the other's, so the main thread needs the lock only while errands are declined.
"""

from __future__ import annotations

from threading import Lock


class Starts:
    """Decides which errands may start."""

    def __init__(self) -> None:
        """Let all errands start."""
        self._started = 0  # the highest number that has come up
        self._declines = False  # until the node confirms it
        self._declined_after = 0
        self._lock = Lock()

    def admit(self, number: int) -> bool:
        """Tell whether an errand may start now. It can then no longer be declined."""
        if number > self._started:  # noqa: PLR1730  # faster than max()
            self._started = number
        if not self._declines:
            return True
        with self._lock:
            return number <= self._declined_after

    def is_declined(self, number: int) -> bool:
        """Tell whether an errand is declined already."""
        if not self._declines:
            return False
        with self._lock:
            return number > self._declined_after

    def decline(self) -> int | None:
        """Decline the errands after the returned number. Return None if they are declined already."""
        with self._lock:
            if self._declines:
                return None
            self._declines = True
            self._declined_after = self._started
            return self._declined_after

    def resume(self) -> None:
        """Let errands start again, because the node has confirmed that it has the declined ones."""
        self._declines = False
