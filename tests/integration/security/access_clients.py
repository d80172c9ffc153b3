"""Minimal clients for each transport. They never retry, and return a node's whole answer."""

from __future__ import annotations

import contextlib
import http.client
import itertools
import json
import socket
import struct
from dataclasses import dataclass
from typing import NamedTuple
from urllib.parse import quote

from children import DEADLINE_S
from troupe.client import rpc
from troupe.client.idempotency import id_of_key

TIMEOUT_MS = 30000
connections = itertools.count()


class Answer(NamedTuple):
    status: str
    text: str


def connect(address: str) -> socket.socket:
    """Connect from a new loopback address, because nodes throttle an address that is often refused."""
    if address.startswith("ipc://"):
        link = socket.socket(socket.AF_UNIX)
        link.settimeout(DEADLINE_S)
        link.connect(address.removeprefix("ipc://"))
        return link
    host, port = address.split(":")
    return socket.create_connection((host, int(port)), DEADLINE_S, (f"127.0.0.{2 + next(connections) % 250}", 0))


def encode_call(entity: str, method: str, request: object) -> bytes:
    kind, name = entity.encode().split(b"/", 1)
    head = rpc.call_head(kind, name, method.encode())
    if isinstance(request, bytes):
        return rpc.call_body(head, request, json=False)
    return rpc.call_body(head, json.dumps(request or {}).encode(), json=True)


def json_call(entity: str, method: str) -> dict[str, object]:
    kind, name = entity.split("/", 1)
    return {"kind": kind, "id": name, "method": method}


def read_message(text: bytes) -> Answer:
    return Answer(json.loads(text).get("problem", {}).get("title", "OK"), text.decode())


@dataclass
class Rpc:
    address: str
    token: str = ""

    def send(self, call: bytes, request_id: tuple[int, int, int] | None = None, extra: bytes = b"") -> rpc.Result:
        client, sequence, acked = request_id or (0, 0, 0)
        body = extra + rpc.request(
            [(call, sequence)], timeout_ms=TIMEOUT_MS, client=client, acked=acked, token=self.token.encode()
        )
        prefix = b"\1" if self.address.startswith("ipc://") else b""
        with connect(self.address) as link, link.makefile("rb") as stream:
            link.sendall(b"\0SP\0\0\x30\0\0" + prefix + struct.pack(">QI", len(body) + 4, 1 << 31) + body)
            stream.read(8 + len(prefix))
            return rpc.read_reply(stream.read(int.from_bytes(stream.read(8), "big"))[4:], 1)[0]

    def call(self, entity: str, method: str, request: object = None, key: str = "", extra: bytes = b"") -> Answer:
        result = self.send(encode_call(entity, method, request), id_of_key(key or None, method, b""), extra)
        text = result.payload.decode(errors="replace")
        return Answer(rpc.status_name(result.status), text if result.status == 0 else repr(result))

    def transact(self, entity: str, method: str, key: str = "") -> Answer:
        return self.call(entity, "$transaction", rpc.put_bytes(3, encode_call(entity, method, None)), key)

    def watch(self, topic: str, views: bool = False) -> Answer:
        poll = rpc.poll_request([(topic, "", False, "" if views else None)], TIMEOUT_MS // 2)
        result = self.send(encode_call(f"$topic/{topic}", "poll", poll))
        fault = result if result.status else rpc.read_poll_reply(result.payload)[0].fault
        return Answer(rpc.status_name(fault.status if fault else 0), repr(result))


@dataclass
class Http:
    address: str
    token: str = ""

    def fetch(self, path: str, body: object = None, key: str = "") -> Answer:
        """Return the response, or the first event of a stream."""
        headers = {"Content-Type": "application/json"}
        if self.token:
            headers["Authorization"] = f"Bearer {self.token}"
        if key:
            headers["Idempotency-Key"] = key
        with contextlib.closing(http.client.HTTPConnection(self.address)) as link:
            link.sock = connect(self.address)
            link.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body), headers)
            with link.getresponse() as response:
                if "event-stream" in response.headers.get("Content-Type", ""):
                    return read_message(next(line[5:] for line in response if line.startswith(b"data:")))
                text = response.read().decode(errors="replace")
                return Answer("OK" if response.status < 400 else json.loads(text)["title"], f"{response.headers}{text}")

    def call(self, entity: str, method: str, request: object = None, key: str = "") -> Answer:
        path = "/".join(part.replace("/", "%2F") for part in entity.split("/", 1))
        return self.fetch(f"/v1/call/{path}/{method}?timeout_ms={TIMEOUT_MS}", request or {}, key)

    def transact(self, entity: str, method: str, key: str = "") -> Answer:
        return self.fetch(f"/v1/transaction?timeout_ms={TIMEOUT_MS}", {"calls": [json_call(entity, method)]}, key)

    def watch(self, topic: str, views: bool = False) -> Answer:
        return self.fetch(f"/v1/watch?topic={quote(topic)}" + "&views=1" * views)


@dataclass
class WebSocket:
    address: str
    token: str = ""

    def say(self, message: object) -> Answer:
        """Send the message, and return the node's first message."""
        login = f"Authorization: Bearer {self.token}\r\n" if self.token else ""
        with connect(self.address) as link, link.makefile("rb") as stream:
            link.sendall(
                "GET /v1/socket HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                f"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n{login}\r\n".encode()
            )
            assert b" 101 " in stream.readline()
            while stream.readline().strip():
                pass
            text = json.dumps(message).encode().ljust(126)
            link.sendall(struct.pack(">BBHI", 0x81, 0x80 | 126, len(text), 0) + text)
            while True:
                opcode, length = stream.read(2)
                text = stream.read(length if length < 126 else int.from_bytes(stream.read(2), "big"))
                if opcode == 0x81:
                    return read_message(text)

    def send_call(self, call: dict[str, object], key: str) -> Answer:
        return self.say({"n": 1, "call": {**call, "timeout_ms": TIMEOUT_MS, **({"key": key} if key else {})}})

    def call(self, entity: str, method: str, request: object = None, key: str = "") -> Answer:
        return self.send_call({**json_call(entity, method), "request": request or {}}, key)

    def transact(self, entity: str, method: str, key: str = "") -> Answer:
        return self.send_call({"transaction": [json_call(entity, method)]}, key)

    def watch(self, topic: str, views: bool = False) -> Answer:
        return self.say({"watch": [topic], "views": views})


Client = Rpc | Http | WebSocket
