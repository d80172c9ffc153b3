"""A node as a worker sees it, for tests: keeps states, and does what results say.

It speaks docs/reference/worker-protocol.md to a real worker process. Time passes only when a test says so.
"""

from __future__ import annotations

import json
import os
import select
import socket
import subprocess
import sys
import tempfile
import threading
from collections import deque
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from children import Child, wait

PATIENCE = 30  # s, after which something has gone wrong
SOURCE = Path(__file__).parent.parent / "src"


class Refused(Exception):
    """The worker has answered with another result than a reply."""


class Node:
    """Starts a worker for some files, and is its node."""

    def __init__(self, *files: str | Path, welcome: bool = True, tcp: bool = False) -> None:
        self.folder = tempfile.TemporaryDirectory(prefix="troupe-")
        self.door = socket.socket(socket.AF_INET if tcp else socket.AF_UNIX)
        self.door.bind(("127.0.0.1", 0) if tcp else f"{self.folder.name}/socket")
        self.door.listen()
        name: Any = self.door.getsockname()
        self.address = f"{name[0]}:{name[1]}" if tcp else str(name)
        self.states: dict[str, Any] = {}
        self.versions: dict[str, int] = {}
        self.effects: list[list[Any]] = []  # of the last result
        self.keep = ""  # of the last result
        self.logs: list[list[Any]] = []
        self.now_ms = 1_800_000_000_000
        self.random = 0
        self.plans: dict[tuple[str, str, str], tuple[int, Any]] = {}
        self.sends: list[tuple[int, str, str, Any]] = []
        self._waiting: deque[dict[str, Any]] = deque()
        self.printed = ""
        self.process = self.start(*files)
        if welcome:
            try:
                self.accept()
            except BaseException:
                self.process.kill()
                self.close()
                raise

    # ---- the process ----

    def start(self, *files: str | Path, options: Iterable[str] = ()) -> Child:
        """Start a worker process, whose output is gathered."""
        process = Child(
            [sys.executable, "-m", "troupe", *map(str, files), *options],
            self._all_printed,
            env={**os.environ, "PYTHONPATH": str(SOURCE), "TROUPE_WORKER_SOCKET": self.address},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self._gatherer = threading.Thread(target=self._gather, args=(process,), daemon=True)
        self._gatherer.start()
        return process

    def _all_printed(self) -> str:
        self._gatherer.join(PATIENCE)
        return self.printed

    def _gather(self, process: Child) -> None:
        assert process.stdout is not None
        for line in process.stdout:
            self.printed += line
        process.stdout.close()

    def accept(self, welcome: bool = True) -> None:
        """Take the worker's connection, and its hello."""
        wait("the worker connects", lambda: select.select([self.door], [], [], 0.05)[0])
        self.link, _ = self.door.accept()
        self.link.settimeout(PATIENCE)
        self.input = self.link.makefile("rb")
        self.hello = self.receive("hello")
        if welcome:
            self.welcome()

    def welcome(self, *features: str) -> None:
        """Send the welcome. Of a node's features, it lists only these and the one that is required."""
        about = {"node": "n1", "cluster": "test", "ping_ms": 1000, "state_max": 4 << 20}
        self.send({"welcome": {**about, "features": ["history", *features]}})

    def close(self) -> None:
        """End the connection, upon which the worker ends."""
        if hasattr(self, "link"):
            self.input.close()
            self.link.close()
        self.door.close()
        try:
            self.process.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            raise
        finally:
            self.folder.cleanup()

    # ---- messages ----

    def send(self, *messages: dict[str, Any]) -> None:
        """Send messages, each in a frame."""
        for message in messages:
            body = json.dumps(message).encode()
            self.link.sendall(len(body).to_bytes(4, "big") + body)

    def receive(self, name: str) -> Any:
        """Return the next message of that name. Lines for the log are put aside."""
        for message in self._waiting:
            if name in message:
                self._waiting.remove(message)
                return message[name]
        while True:
            message = json.loads(self.input.read(int.from_bytes(self._bytes(4), "big")))
            if name in message:
                return message[name]
            if "log" in message:
                self.logs += message["log"]
            else:
                self._waiting.append(message)

    def take_all(self, name: str) -> list[Any]:
        """Return the messages of that name that `receive` has put aside."""
        return [self.receive(name) for message in list(self._waiting) if name in message]

    def gather(self, name: str, count: int) -> list[Any]:
        """Return at least that many elements. A slow worker spreads them over several messages."""
        elements: list[Any] = []
        while len(elements) < count:
            elements += self.receive(name)
        return elements

    def _bytes(self, n: int) -> bytes:
        data = self.input.read(n)
        if len(data) < n:
            raise EOFError(f"the worker has closed the connection:\n{self.printed}")
        return data

    # ---- invocations ----

    def invocation(
        self, number: int, entity: str, *calls: list[Any], again: bool = False
    ) -> list[Any]:
        """Return an invocation of an entity: its state, and calls."""
        kind, _, id = entity.partition("/")
        version = self.versions.get(kind, 0)
        return [number, kind, id, self.states.get(entity), version, again, list(calls)]

    def request(
        self, method: str, _type: str = "call", _extra: Any = None, **request: Any
    ) -> list[Any]:
        """Return a call."""
        self.random += 1
        return [_type, method, request or None, self.now_ms, self.random, _extra or {}]

    def run(self, entity: str, *calls: list[Any]) -> list[list[Any]]:
        """Have some calls run, do what the results say, and return them."""
        self.send({"do": [self.invocation(1, entity, *calls)]})
        results: list[list[Any]] = self.receive("done")[0][1]
        for result in results:
            self._do(entity, result)
        return results

    def call(self, entity: str, method: str, **request: Any) -> Any:
        """Call an entity, and return the reply. Raises Refused."""
        (result,) = self.run(entity, self.request(method, **request))
        if result[0] in ("refused", "failed"):
            raise Refused(*result[1:])
        if result[0] == "unfit":  # as a node answers if no other code takes the call
            raise Refused("INVALID_ARGUMENT", result[1])
        return result[1]

    def _do(self, entity: str, result: list[Any]) -> None:
        if result[0] in ("refused", "failed", "unfit"):
            return
        self.keep, _, state, self.effects = result
        if self.keep == "delete":
            self.states.pop(entity)
        elif state is not None:
            self.states[entity] = state
        for name, *effect in self.effects:
            if name == "remind":
                plan, due_ms, _, _, request = effect
                self.plans[entity, "reminder", plan] = due_ms, request
            elif name == "timer" and effect[1] is not None:
                plan, delay_ms, request = effect
                self.plans[entity, "timer", plan] = self.now_ms + delay_ms, request
            elif name == "timer":
                self.plans.pop((entity, "timer", effect[0]), None)
            elif name == "forget":
                self.plans.pop((entity, "reminder", effect[0]), None)
            elif name == "send":
                kind, id, method, request, delay_ms = effect
                self.sends.append((self.now_ms + delay_ms, f"{kind}/{id}", method, request))

    def advance(self, seconds: float = 0) -> None:
        """Let time pass, with all that is due meanwhile."""
        until = self.now_ms + round(seconds * 1000)
        while True:
            plans: list[tuple[int, str, str, str, Any]] = [
                *((due, *key, request) for key, (due, request) in self.plans.items()),
                *((due, entity, "call", name, of) for due, entity, name, of in self.sends),
                (until + 1, "", "", "", {}),
            ]
            due, entity, kind, name, request = min(plans, key=lambda plan: plan[:4])
            if due > until:
                break
            self.now_ms = max(self.now_ms, due)
            if kind == "call":
                self.sends.remove((due, entity, name, request))
            else:
                del self.plans[entity, kind, name]
            self.run(entity, self.request(name, kind, None, **request))
        self.now_ms = until
