"""Measures workers: calls for each second of a worker's own processor time.

    python3 tests/bench.py
    python3 tests/bench.py --instructions   # for each call; needs valgrind, but no idle machine

Requests have 100 bytes, states 200. Beside the worker of this package runs a bare one, which reads
invocations and answers with the states as they were. So the figures can be compared on any machine.
"""

from __future__ import annotations

import json
import os
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

from node import SOURCE

ROUNDS = 5  # of which the best counts
CALLS = 20_000
COUNTED_CALLS = 2048
SHAPES = ((1, 64), (1, 16), (64, 1), (1, 1))  # invocations in a frame, and calls in an invocation
UNDER_WAY = 4  # frames that are sent before the first answer is read

BARE = """
import json, os, socket
link = socket.socket(socket.AF_UNIX)
link.connect(os.environ["TROUPE_WORKER_SOCKET"])
for size in (socket.SO_SNDBUF, socket.SO_RCVBUF):
    link.setsockopt(socket.SOL_SOCKET, size, 1 << 20)
read, write = json.loads, json.JSONEncoder(separators=(",", ":"), ensure_ascii=False).encode
def send(message):
    body = write(message).encode()
    link.sendall(len(body).to_bytes(4, "big") + body)
send({"hello": {}})
frames = link.makefile("rb", 1 << 20)
while len(head := frames.read(4)) == 4:
    message = read(frames.read(int.from_bytes(head, "big")).decode())
    send({"done": [[e[0], [["volatile", 0, e[3], []] for _ in e[6]]] for e in message.get("do", [])]})
"""

KIND = """
import os
from troupe import Entity, read, volatile

class Counter(Entity):
    value: int = 0
    at: float = 0
    note: str = ""

    @volatile
    def add(self, by: int, at: float, note: str) -> int:
        self.value += by
        self.at = at
        return self.value

    @read
    def get(self, by: int, at: float, note: str) -> int:
        return self.value

    @read
    def mark(self, by: int, at: float, note: str) -> int:
        return os.getppid()  # callgrind writes its counts here
"""


def processor_time(process: subprocess.Popen[bytes]) -> float:
    """Return the seconds that a process has computed: by the clock that Linux has for each."""
    return time.clock_gettime((~process.pid << 3) | 2)


def frame(method: str, invocations: int, calls: int) -> bytes:
    request = {"by": 2, "at": 1766500000.25, "note": "x" * 57}
    state = {"value": 17, "at": 1766500000.123, "note": "y" * 150}
    call = ["call", method, request, 1766500000000, 81723, {}]
    all = [[n, "counter", str(n), state, 0, False, [call] * calls] for n in range(invocations)]
    body = json.dumps({"do": all}, separators=(",", ":")).encode()
    return len(body).to_bytes(4, "big") + body


class Worker:
    def __init__(self, folder: str, *command: str, under: Sequence[str] = ()) -> None:
        with socket.socket(socket.AF_UNIX) as door:
            door.bind(f"{folder}/{len(command)}")
            door.listen()
            self.process = subprocess.Popen(
                [*under, sys.executable, *command],
                env={
                    **os.environ,
                    "PYTHONPATH": str(SOURCE),
                    "PYTHONHASHSEED": "0",
                    "TROUPE_WORKER_SOCKET": door.getsockname(),
                },
            )
            self.link, _ = door.accept()
        for size in (socket.SO_SNDBUF, socket.SO_RCVBUF):
            self.link.setsockopt(socket.SOL_SOCKET, size, 1 << 20)
        self.frames = self.link.makefile("rb", 1 << 20)
        self.receive()

    def receive(self) -> bytes:
        return self.frames.read(int.from_bytes(self.frames.read(4), "big"))

    def run(self, method: str, invocations: int, calls: int, frames: int = 1) -> None:
        """Send frames one at a time, so that each run needs the same system calls."""
        data = frame(method, invocations, calls)
        for _ in range(frames):
            self.link.sendall(data)
            answered = 0
            while answered < invocations:
                answered += len(json.loads(self.receive()).get("done", ()))

    def measure(self, method: str, invocations: int, calls: int) -> float:
        """Return calls for each second of the worker's processor time."""
        data = frame(method, invocations, calls)
        n = CALLS // invocations // calls
        best = 0.0
        for _ in range(ROUNDS):
            begin = processor_time(self.process)
            for i in range(n + UNDER_WAY):
                if i < n:
                    self.link.sendall(data)
                if i >= UNDER_WAY:
                    self.receive()
            best = max(best, n * invocations * calls / (processor_time(self.process) - begin))
        return best

    def end(self) -> None:
        self.frames.close()
        self.link.close()
        self.process.wait()


def name_of(invocations: int, calls: int) -> str:
    return f"frames of {invocations} invocation{'s' * (invocations > 1)} of {calls} call{'s' * (calls > 1)}"


def count_instructions(folder: str, file: Path) -> None:
    options = ("--tool=callgrind", "--dump-before=getppid", f"--callgrind-out-file={folder}/counts")
    worker = Worker(folder, "-m", "troupe", str(file), under=("valgrind", "-q", *options))

    def count(method: str, invocations: int, calls: int) -> float:
        for total in (256, COUNTED_CALLS):  # the first round warms up
            worker.run(method, invocations, calls, total // invocations // calls)
            worker.run("mark", 1, 1)
        last = max(Path(folder).glob("counts.*"), key=lambda path: int(path.suffix[1:]))
        return int(last.read_text().rpartition("totals:")[2]) / COUNTED_CALLS

    print(f"{'instructions for each call':42}{'changes':>10}{'reads':>10}")
    for shape in SHAPES:
        print(f"{name_of(*shape):42}{count('add', *shape):10,.0f}{count('get', *shape):10,.0f}")
    worker.end()


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="troupe-") as folder:
        file = Path(folder, "counters.py")
        file.write_text(KIND)
        if "--instructions" in sys.argv:
            count_instructions(folder, file)
            return
        bare, package = Worker(folder, "-c", BARE), Worker(folder, "-m", "troupe", str(file))
        print(
            f"{'calls for each second of processor time':42}{'bare':>10}{'changes':>10}{'reads':>10}"
        )
        for invocations, calls in SHAPES:
            figures = (
                bare.measure("add", invocations, calls),
                package.measure("add", invocations, calls),
                package.measure("get", invocations, calls),
            )
            print(
                f"{name_of(invocations, calls):42}"
                + "".join(f"{figure:10,.0f}" for figure in figures)
            )
        bare.end()
        package.end()


if __name__ == "__main__":
    main()
