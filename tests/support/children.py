"""Waiting for a condition, with a deadline, as long as the test's child processes live."""

from __future__ import annotations

import contextlib
import functools
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

DEADLINE_S = 60
OUTPUT_SHOWN = 5000  # characters

_needed: dict[Child, Callable[[], str]] = {}


class Child(subprocess.Popen):  # type: ignore[type-arg]
    """A process that the test needs: if it exits by itself, ``wait`` fails and shows its output.

    The test releases a child by stopping it, or by waiting for its exit. ``output`` is the child's
    log file, or a function that returns its output.
    """

    def __init__(
        self, command: list[str], output: str | Path | Callable[[], str] = str, **options: Any
    ) -> None:
        super().__init__(command, **options)
        if not callable(output):
            output = functools.partial(read_if_exists, Path(output).absolute())
        _needed[self] = output

    def release(self) -> None:
        """Allow the process to exit."""
        _needed.pop(self, None)

    def send_signal(self, sig: int) -> None:
        if sig not in (signal.SIGHUP, signal.SIGSTOP, signal.SIGCONT):
            self.release()
        super().send_signal(sig)

    def wait(self, timeout: float | None = None) -> int:
        self.release()
        return super().wait(timeout)


def read_if_exists(path: Path) -> str:
    """Return a file's text, or "" if there is no such file."""
    with contextlib.suppress(FileNotFoundError):
        return path.read_text(errors="replace")
    return ""


def wait[T](what: object, condition: Callable[[], T], seconds: float = DEADLINE_S) -> T:
    """Return the first true value of the condition.

    Raises AssertionError at the deadline, or as soon as a needed child has exited.
    """
    end = time.monotonic() + seconds
    while True:
        # Before the condition, which may be about the exit or the child's last output.
        dead = [(child, read) for child, read in _needed.copy().items() if child.poll() is not None]
        if value := condition():
            return value
        for child, read in dead:
            child.release()
            raise AssertionError(
                f"while waiting for '{what}', {child.args!r} exited with {child.returncode}:\n"
                + read()[-OUTPUT_SHOWN:]
            )
        if time.monotonic() > end:
            raise AssertionError(f"timed out after {seconds} s waiting for '{what}'")
        time.sleep(0.02)
