"""Starts spares for a worker that the node did not start.

A spare runs this process's command, serves only tasks, and exits when the node dismisses it
(docs/reference/worker-protocol.md#spares). Its own guard kills it if it hangs.
"""

from __future__ import annotations

import os
import subprocess
import sys
from threading import Thread

_INHERITED = "TROUPE_WORKER_SPARE"


class Spares:
    """The spares that this process has started."""

    def __init__(self) -> None:
        """Note how this process was started, before the application can change that."""
        self.is_spare = os.environ.pop(_INHERITED, None) is not None
        self._environment = {**os.environ, "TROUPE_WORKER_ROLE": "tasks", _INHERITED: "1"}
        self._directory = os.getcwd()
        self._threads: list[Thread] = []

    def start(self) -> None:
        """Start a spare, without waiting for it."""
        thread = Thread(target=self._run, name="troupe-spare", daemon=True)
        self._threads = [*filter(Thread.is_alive, self._threads), thread]
        thread.start()

    def _run(self) -> None:
        try:
            subprocess.call(
                [sys.executable, *sys.orig_argv[1:]],
                stdin=subprocess.DEVNULL,
                cwd=self._directory,
                env=self._environment,
            )
        except OSError as error:
            print(f"troupe: cannot start a spare task process: {error}", file=sys.stderr)

    def wait(self) -> None:
        """Block until all spares have exited."""
        for thread in self._threads:
            thread.join()
