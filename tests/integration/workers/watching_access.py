#!/usr/bin/env python3
"""Every client gets changed views, and keeps its other watch when a policy revokes one.

watching_access.py SOURCE BUILD
"""

import contextlib
import hashlib
import json
import socket
import struct
import subprocess
import sys
import threading
import urllib.request
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from children import wait
from worker_node import BUILD, DEADLINE_S, NO_PROXY, SDK, Node

sys.path.insert(0, SDK)
from troupe import Client, Refused

Updates = Iterator[dict[str, Any]]

TOKEN = "ann" * 16
TOPICS = ["club:1", "club:2"]
PATIENT = ("--lease-ttl", "60s", "--worker-timeout", "60s", "--worker-wait", "60s")
ACL = f"token {hashlib.sha256(TOKEN.encode()).hexdigest()} ann\nbind app @anybody\nallow app * @policy\n"
APP = """
from troupe import Caller, Entity, Policy, durable

class Club(Entity, access=Policy(roles="roles_of", calls={"change": "@anybody"}, view="member")):
    member: str = ""
    text: str = ""

    def roles_of(self, caller: Caller) -> str | None:
        return "member" if caller.name == self.member else None

    @durable
    def change(self, text: str, member: str = "ann") -> bool:
        self.text, self.member = text, member
        return True

    def view(self) -> str:
        return self.text
"""


def watch_python(client: Client, topic: str) -> Updates:
    try:
        yield from map(vars, client.watch(topic, views=True))
    except Refused as refused:
        yield {"topic": topic, "end": refused.status}


def watch_sse(node: Node) -> Updates:
    url = f"http://{node.web}/v1/watch?topic=club:1&topic=club:2&views=1"
    request = urllib.request.Request(url, headers={"Authorization": f"Bearer {TOKEN}"})
    with NO_PROXY.open(request, timeout=DEADLINE_S) as stream:
        yield from (json.loads(line[5:]) for line in stream if line.startswith(b"data:"))


def watch_socket(node: Node) -> Updates:
    host, port = node.web.split(":")
    with socket.create_connection((host, int(port)), DEADLINE_S) as link, link.makefile("rb") as stream:
        link.sendall(
            b"GET /v1/socket HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
            b"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n"
            b"Authorization: Bearer %s\r\n\r\n" % TOKEN.encode()
        )
        while stream.readline().strip():
            pass
        text = json.dumps({"watch": TOPICS, "views": True}).encode()
        link.sendall(struct.pack(">BBI", 0x81, 0x80 | len(text), 0) + text)
        while head := stream.read(2):
            text = stream.read(head[1] if head[1] < 126 else int.from_bytes(stream.read(2), "big"))
            if head[0] == 0x81:
                yield json.loads(text)
            elif head[0] == 0x89:
                link.sendall(struct.pack(">BBI", 0x8A, 0x80 | len(text), 0) + text)


def start_watchers(node: Node, stack: contextlib.ExitStack) -> Iterable[tuple[str, Updates]]:
    def run(*command: str | Path) -> Updates:
        child = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, cwd=node.folder))
        stack.callback(child.kill)
        return map(json.loads, child.stdout or ())

    Path(node.folder, "token").chmod(0o600)
    options = ("--views", "--node", node.address, f"--timeout={DEADLINE_S}s", "--token-file", "token")
    yield "cli", run(f"{BUILD}/bin/troupe", "watch", *TOPICS, *options)
    script = Path(__file__).resolve().with_suffix(".mjs")
    for name in "node", "browser", "react":
        address = node.address if name == "node" else f"http://{node.web}"
        yield name, run("node", script, f"{BUILD}/share/troupe/typescript", name, address, TOKEN)
    client = stack.enter_context(Client(node.address, token=TOKEN, timeout=DEADLINE_S))
    for topic in TOPICS:
        yield "python", watch_python(client, topic)
    yield "sse", watch_sse(node)
    yield "socket", watch_socket(node)


def record(updates: Updates, seen: dict[str, list[str]]) -> None:
    for update in updates:
        if "topics" in update:
            seen[update["topics"][0]].append(update["problem"]["title"])
        elif "topic" in update:
            seen[update["topic"]].append(update.get("now") or update.get("view") or update["end"])


def main() -> None:
    seen: dict[str, dict[str, list[str]]] = {}

    def expect(*lists: list[str]) -> None:
        try:
            wait(f"all have seen {lists}", lambda: all(tuple(one.values()) == lists for one in seen.values()))
        finally:
            print(seen)

    files = {"app.py": APP, "acl": ACL, "token": TOKEN}
    worker = sys.executable + " -m troupe {folder}/app.py"
    with Node("--acl", "acl", *PATIENT, worker=worker, files=files) as node, contextlib.ExitStack() as stack:
        wait("the worker serves", lambda: node.call("club/1", "change", {"text": "a"}))
        node.ask("club/2", "change", {"text": "x"})
        for name, updates in start_watchers(node, stack):
            lists = seen.setdefault(name, {topic: [] for topic in TOPICS})
            threading.Thread(target=record, args=(updates, lists), daemon=True).start()
        expect(["a"], ["x"])
        node.ask("club/1", "change", {"text": "b"})
        expect(["a", "b"], ["x"])
        node.ask("club/1", "change", {"text": "b", "member": "bob"})
        expect(["a", "b", "PERMISSION_DENIED"], ["x"])
        node.ask("club/1", "change", {"text": "secret", "member": "bob"})
        node.ask("club/2", "change", {"text": "y"})
        expect(["a", "b", "PERMISSION_DENIED"], ["x", "y"])


if not Path(BUILD, "share/troupe/typescript").is_dir():
    print("skipped: the TypeScript package is not built")
    sys.exit(77)
main()
