#!/usr/bin/env python3
"""Users leave presence after closing one of two watches, and after losing their network. Prints how long each takes.

presence_leaving.py SOURCE BUILD
"""

import contextlib
import ctypes
import hashlib
import json
import os
import socket
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

from children import wait
from worker_node import BUILD, SDK, Node

sys.path.insert(0, SDK)
from troupe import Client  # noqa: E402

PACKAGE = f"{BUILD}/share/troupe/typescript"
CLOSING = ["browser", "node", "python", "socket"]
LOST = ["poll", "proxied", "socket", "sse"]
CLOSE_S, LOSS_S = 8, 60  # a closed watch takes under 5 s; the rest is for a busy machine
SO_ATTACH_FILTER = 26
APP = """
from troupe import Entity, durable

class Room(Entity):
    users: list[str]
    departures: list[str]

    @durable
    def say(self) -> None:
        self.publish({"text": "hello"})

    def on_watch(self, user: str) -> None:
        self.users.append(user)

    def on_unwatch(self, user: str) -> None:
        self.users.remove(user)
        self.departures.append(user)

    def view(self) -> dict[str, list[str]]:
        return {"users": sorted(self.users), "departures": self.departures}
"""


def token(user: str) -> str:
    return user * 16


def users_in(node: Node, room: str) -> list[str] | None:
    return (node.call(f"room/{room}", "$view") or {}).get("users")


def request(node: Node, user: str, line: str, headers: str = "") -> socket.socket:
    host, port = node.web.split(":")
    link = socket.create_connection((host, int(port)))
    head = f"{line} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token(user)}\r\n{headers}"
    link.sendall(f"{head}\r\n".encode())
    return link


def send(link: socket.socket, message: object) -> None:
    text = json.dumps(message).encode()
    link.sendall(struct.pack(">BBI", 0x81, 0x80 | len(text), 0) + text)


def open_socket(node: Node, topics: list[str]) -> socket.socket:
    key = "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n"
    link = request(node, "socket", "GET /v1/socket", f"Upgrade: websocket\r\nConnection: Upgrade\r\n{key}")
    assert b" 101 " in link.recv(4096)
    send(link, {"watch": topics})
    return link


def poll_once(node: Node, topic: str) -> None:
    """Send a poll over RPC that would wait for five minutes, and no other. That is all that a node sees of a lost client."""
    with Client(node.address, token=token("poll"), timeout=300) as troupe:
        first = troupe.call("$topic/self", "poll", {"watches": [{"topic": topic}]})
        troupe.call("$topic/self", "poll", {"watches": [{"topic": topic, "token": first["news"][0]["token"]}]})


def lose_network(link: socket.socket) -> None:
    accept_nothing = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))
    link.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HL", 1, ctypes.addressof(accept_nothing)))


def await_departures(node: Node, rooms: dict[str, list[str]], limit_s: int, meanwhile: Callable[[], object]) -> None:
    began, waiting = time.monotonic(), {(room, user) for room, users in rooms.items() for user in users}
    while waiting:
        elapsed = time.monotonic() - began
        present = {(room, user) for room in rooms for user in node.ask(f"room/{room}", "$view")["users"]}
        for room, user in sorted(waiting - present):
            print(f"{user} left room:{room} after {elapsed:.1f} s")
        waiting &= present
        assert not waiting or elapsed < limit_s, f"still present after {limit_s} s: {waiting}"
        meanwhile()
        time.sleep(0.05)


def check(node: Node, stack: contextlib.ExitStack) -> None:
    script = ("node", str(Path(__file__).with_suffix(".mjs")), PACKAGE)
    programs = [
        stack.enter_context(subprocess.Popen([*script, name, address, token(name)], stdin=subprocess.PIPE, bufsize=0))
        for name, address in [("browser", f"http://{node.web}"), ("node", node.address)]
    ]
    python = stack.enter_context(Client(node.address, token=token("python")))
    watches = [python.watch(f"room:{room}") for room in ("closed", "kept")]
    link = stack.enter_context(open_socket(node, ["room:closed", "room:kept"]))
    wait("all have joined", lambda: users_in(node, "closed") == users_in(node, "kept") == CLOSING)
    for program in programs:
        assert program.stdin
        program.stdin.write(b"\n")
    watches[0].close()
    send(link, {"unwatch": ["room:closed"]})
    await_departures(node, {"closed": CLOSING}, CLOSE_S, lambda: None)
    link.close()

    threading.Thread(target=poll_once, args=(node, "room:quiet"), daemon=True).start()
    links: list[socket.socket] = []
    for topic in ("room:quiet", "room:busy"):
        links += [open_socket(node, [topic]), request(node, "sse", f"GET /v1/watch?topic={topic}")]
        # A proxy goes on acknowledging, but its client does not reconnect.
        stack.enter_context(request(node, "proxied", f"GET /v1/watch?topic={topic}&renew=true"))
    wait("all have joined", lambda: (users_in(node, "quiet"), users_in(node, "busy")) == (LOST, LOST[1:]))
    for link in links:
        lose_network(stack.enter_context(link))
    await_departures(node, {"quiet": LOST, "busy": LOST[1:]}, LOSS_S, lambda: node.ask("room/busy", "say"))
    assert node.ask("room/kept", "$view") == {"users": CLOSING[:-1], "departures": ["socket"]}


def main() -> None:
    acl = "bind caller @anybody\nallow caller room say\nallow caller room $view\n"
    for user in sorted({*CLOSING, *LOST}):
        acl += f"token {hashlib.sha256(token(user).encode()).hexdigest()} {user}\nbind view {user}\n"
    worker = sys.executable + " -m troupe {folder}/app.py"
    with Node("--acl", "acl", worker=worker, files={"app.py": APP, "acl": acl}) as node, contextlib.ExitStack() as stack:
        check(node, stack)


if not os.path.isdir(PACKAGE):
    print("skipped: the TypeScript package is not built")
    sys.exit(77)
main()
