"""A temporary folder and the processes in it. Both are removed on exit."""

import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from install import HERE
from options import Options
from results import BenchError

HOST = "127.0.0.1"
TIMEOUT_S = 120
DATA = os.environ.get("TMPDIR") or "/var/tmp"  # /tmp is often in memory
# The user's settings must not change a default or lead to a real cluster or database.
ENVIRONMENT = {
    name: value
    for name, value in os.environ.items()
    if not name.startswith(("TROUPE_", "PG", "REDIS", "DATABASE_URL"))
}


@dataclass
class Notes:
    """The facts that a table's caption reports."""

    versions: set[str] = field(default_factory=set)
    round_trips_ms: dict[float, list[float]] = field(default_factory=dict)  # by delay

    def include(self, other: Notes) -> None:
        self.versions |= other.versions
        for delay_ms, times in other.round_trips_ms.items():
            self.round_trips_ms.setdefault(delay_ms, []).extend(times)


def wait_until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            raise BenchError(f"timed out waiting until {what}")
        time.sleep(0.03)


@dataclass
class Server:
    process: subprocess.Popen[bytes]
    stop_by: int
    log: Path

    def stop(self) -> None:
        """Stop the server. If it has already failed, print the end of its log."""
        if self.process.poll():
            print(self.log.read_text(errors="replace")[-2000:], file=sys.stderr)
        self.process.send_signal(self.stop_by)
        try:
            self.process.wait(TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()


class Sandbox(ExitStack):
    def __init__(self, options: Options, notes: Notes) -> None:
        super().__init__()
        self.options, self.build, self.notes = options, options.build, notes
        self.environment = dict(ENVIRONMENT)
        temporary = tempfile.TemporaryDirectory(prefix="troupe-bench-", dir=DATA)
        self.folder = Path(self.enter_context(temporary)).resolve()
        self.folder.chmod(0o755)  # PostgreSQL may run as another user

    def spawn(
        self, command: tuple[object, ...], stop_by: int = signal.SIGTERM, **options: Any
    ) -> Any:
        """Start a process, which receives `stop_by` if the benchmark is killed."""
        guard = "setpriv", "--pdeathsig", signal.Signals(stop_by).name
        words = [*guard, *map(str, command)]
        return subprocess.Popen(words, cwd=self.folder, env=self.environment, **options)

    def run(self, *command: object, stdin: str = "", **options: Any) -> str:
        """Run a command to its end, and return its output."""
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        with self.spawn(command, errors="replace", **pipes, **options) as child:
            try:
                output, errors = child.communicate(stdin)
            finally:
                child.terminate()  # lets an interrupted command stop its own children
        if child.returncode != 0:
            raise BenchError(f"{command[0]} failed:\n{output[-1000:]}{errors[-3000:]}")
        return str(output)

    def start(
        self,
        *command: object,
        probe: Callable[[], object],
        stop_by: int = signal.SIGKILL,
        **options: Any,
    ) -> Server:
        """Start a server, and wait until `probe` raises no error."""
        descriptor, log = tempfile.mkstemp(".log", dir=self.folder)
        self.callback(os.close, descriptor)
        files = {
            "stdin": subprocess.DEVNULL,
            "stdout": descriptor,
            "stderr": descriptor,
        }
        process = self.spawn(command, stop_by, **files, **options)
        server = Server(process, stop_by, Path(log))
        self.callback(server.stop)
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            try:
                probe()
                return server
            except (BenchError, OSError) as error:
                if server.process.poll() is not None or time.monotonic() > deadline:
                    raise BenchError(f"{command[0]} did not start: {error}") from error
            time.sleep(0.03)

    def program(self, name: str, *flags: str) -> Path:
        """Compile programs/NAME.c. Compiling here suits a build of any revision."""
        if not (path := self.folder / name).exists():
            self.run("cc", "-O2", "-o", path, HERE / f"programs/{name}.c", *flags)
        return path

    def record_version(self, name: str, program: object) -> None:
        number = re.search(r"\d[\w.+-]+", self.run(program, "--version"))
        self.notes.versions.add(f"{name} {number[0] if number else 'unknown'}")
