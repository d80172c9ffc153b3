"""Starts a troupe-node for a test.

with Node(f"{build}/bin/troupe-node", "--kinds", "counter.so", name="n1", folder=work) as node:
    address = node.wait_ready()
"""

from __future__ import annotations

import contextlib
import os
import signal
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path

from children import DEADLINE_S, OUTPUT_SHOWN, Child, read_if_exists, wait

ANY_PORTS = ("--listen=127.0.0.1:0", "--peer-listen=127.0.0.1:0", "--gossip-listen=127.0.0.1:0")


class Node(Child):
    """One run of a node in ``folder``. A ``with`` block kills the node at its end.

    ``name``: the node's name, and the stem of its files NAME.log and NAME.ready.
    ``log``, ``ready``: other paths for those files, relative to the folder.
    ``use_log_file``: the node opens the log itself, and shares the test's standard error.
    ``any_ports``: the node chooses the ports that the options do not set.
    ``own_group``: the node and its guardian get a process group, which stands for their machine.
    """

    def __init__(
        self,
        program: str | Path,
        *options: str,
        name: str | None = None,
        folder: str | Path = ".",
        env: Mapping[str, str] | None = None,
        log: str | Path | None = None,
        ready: str | Path | None = None,
        use_log_file: bool = False,
        any_ports: bool = True,
        own_group: bool = False,
    ) -> None:
        self.name, self.own_group = name or "node", own_group
        self.log = Path(folder, log or f"{self.name}.log").absolute()
        self.ready = Path(folder, ready or f"{self.name}.ready").absolute()
        self.ready.unlink(missing_ok=True)
        command = [str(program), "--ready-file", str(self.ready)]
        if name:
            command += ["--name", name]
        if use_log_file:
            command += ["--log-file", str(self.log)]
        if any_ports:
            command += ANY_PORTS
        command += options
        with contextlib.nullcontext() if use_log_file else self.log.open("ab") as stderr:
            super().__init__(
                command, self.log, cwd=folder, env=env, stderr=stderr, start_new_session=own_group
            )

    def __exit__(self, error_type: object, *_: object) -> None:
        self.crash()
        if error_type is not None:
            print(f"---- {self.log}\n{self.read_log()[-OUTPUT_SHOWN:]}", file=sys.stderr)
        else:
            print_unstructured_lines(self.log)

    def read_log(self) -> str:
        return read_if_exists(self.log)

    def wait_ready(self, seconds: float = DEADLINE_S) -> str:
        """Wait until the node serves, and return its RPC address."""
        return wait(f"{self.name} is ready", lambda: read_if_exists(self.ready).strip(), seconds)

    def stop(self, seconds: float = DEADLINE_S) -> None:
        """Send SIGTERM, and expect a clean exit."""
        self.terminate()
        code = self.wait(seconds)
        assert code == 0, f"{self.name} exited with {code}:\n{self.read_log()[-OUTPUT_SHOWN:]}"

    def crash(self) -> None:
        """Kill the node, with its process group if it has its own, and wait for the exit."""
        self.release()
        if self.own_group:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.pid, signal.SIGKILL)
        self.kill()
        self.wait(DEADLINE_S)

    @contextlib.contextmanager
    def serving(self) -> Iterator[str]:
        """Yield the address once the node serves. The node must stop cleanly after the block."""
        with self:
            yield self.wait_ready()
            self.stop()


def print_unstructured_lines(log: Path) -> None:
    """Print the lines of a log that are not JSON, such as a sanitizer's report."""
    for line in read_if_exists(log).splitlines():
        if not line.startswith("{"):
            print(line, file=sys.stderr)
