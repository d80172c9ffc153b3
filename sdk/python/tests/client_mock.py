"""A node that is none: it speaks the RPC, and answers as a test says."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any, Self

from troupe.client import rpc

HELLO = bytes.fromhex("0053500000310000")


@dataclass
class Asked:
    """A call as it has arrived."""

    kind: str
    id: str
    method: str
    payload: bytes
    sequence: int
    client: int
    token: bytes = b""
    user: bytes = b""
    again: bool = field(default=False, compare=False)

    @property
    def arguments(self) -> Any:
        return json.loads(self.payload or "null")


@dataclass
class Told:
    """An answer."""

    value: Any = None
    status: int = 0
    message: str = ""
    version: int = 0
    ack: int = 0
    sequence_from: int = 0
    payload: bytes | None = None
    owner: tuple[str, str, str] | None = None
    """Name, address, and the cluster's uid. Mocks are called "mock", of the cluster "uid"."""
    cause: dict[int, int | bytes] = field(default_factory=dict)
    """By the numbers of its fields."""

    def pack(self) -> bytes:
        payload = json.dumps(self.value).encode() if self.payload is None else self.payload
        owner = zip((1, 2, 5), self.owner, strict=True) if self.owner else ()
        cause = (
            rpc.put_bytes(n, value) if isinstance(value, bytes) else rpc.put_number(n, value)
            for n, value in self.cause.items()
        )
        return b"".join(
            (
                rpc.put_number(1, self.status),
                rpc.put_bytes(2, payload),
                rpc.put_bytes(3, self.message.encode()),
                rpc.put_number(4, self.version),
                rpc.put_number(5, self.ack),
                rpc.put_bytes(6, b"".join(rpc.put_bytes(n, text.encode()) for n, text in owner)),
                rpc.put_fixed64(7, self.sequence_from),
                rpc.put_bytes(8, b"".join(cause)) if self.cause else b"",
            )
        )


@dataclass
class Request:
    """A message as it has arrived."""

    timeout_ms: int = 0
    client: int = 0
    acked: int = 0
    token: bytes = b""
    user: bytes = b""
    calls: list[Asked] = field(default_factory=list)


def read_request(body: bytes) -> Request:
    request = Request()
    calls: list[dict[int, Any]] = []
    for number, value in rpc.read_fields(body):
        if isinstance(value, int):
            names = {1: "timeout_ms", 2: "client", 6: "acked"}
            setattr(request, names[number], value)
        elif number in (3, 17):
            calls.append(dict(rpc.read_fields(value)))
        elif number == 9:
            request.token = value
        elif number == 12:
            request.user = value
    request.calls = [
        Asked(
            call[1].decode(),
            call[2].decode(),
            call[3].decode(),
            call.get(4, b""),
            call.get(5, 0),
            request.client,
            request.token,
            request.user,
            bool(call.get(9)),
        )
        for call in calls
    ]
    return request


class MockNode:
    """Listens on a free port of the loopback interface. ``answer`` may return None: no answer."""

    def __init__(self, answer: Callable[[Asked], Awaitable[Told | None]]) -> None:
        self.answer = answer
        self.requests: list[Request] = []
        self.state = "serving"
        self.is_silent = False
        self.connections = 0
        self.asked_for_status = 0
        self.port = 0
        self._writers: set[asyncio.StreamWriter] = set()
        self._tasks: set[asyncio.Task[None]] = set()

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.port}"

    @property
    def is_open(self) -> bool:
        """Say whether there are connections."""
        return bool(self._writers)

    async def __aenter__(self) -> Self:
        await self.start()
        return self

    async def __aexit__(self, *_: object) -> None:
        self.kill()
        while self._writers:
            await asyncio.sleep(0)

    async def start(self) -> None:
        self._server = await asyncio.start_server(self._serve, "127.0.0.1", self.port)
        self.port = self._server.sockets[0].getsockname()[1]

    def kill(self) -> None:
        self._server.close()
        self.hang_up()
        for task in self._tasks:
            task.cancel()

    def hang_up(self) -> None:
        for writer in self._writers:
            writer.transport.abort()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connections += 1
        self._writers.add(writer)
        try:
            writer.write(HELLO)
            await reader.readexactly(8)
            while True:
                length = int.from_bytes(await reader.readexactly(8), "big")
                frame = await reader.readexactly(length)
                task = asyncio.create_task(self._reply(writer, frame[:4], read_request(frame[4:])))
                self._tasks.add(task)
                task.add_done_callback(self._tasks.discard)
        except OSError, asyncio.IncompleteReadError:
            pass
        finally:
            self._writers.discard(writer)
            writer.close()

    async def _reply(self, writer: asyncio.StreamWriter, number: bytes, request: Request) -> None:
        if self.is_silent:
            return
        if request.calls[0].kind == "$node":
            self.asked_for_status += 1
            texts = {1: "mock", 4: "uid", 6: self.state}
            status = b"".join(rpc.put_bytes(n, text.encode()) for n, text in texts.items())
            told: list[Told | None] = [Told(payload=status)]
        else:
            self.requests.append(request)
            told = [await self.answer(call) for call in request.calls]
        if any(one is None for one in told):
            return
        body = number + b"".join(rpc.put_bytes(1, one.pack()) for one in told if one is not None)
        writer.write(len(body).to_bytes(8, "big") + body)
