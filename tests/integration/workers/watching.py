#!/usr/bin/env python3
"""Presence, bursts and task events for watchers over RPC, server-sent events and WebSockets.

watching.py SOURCE BUILD
"""

import contextlib
import hashlib
import json
import os
import socket
import struct
import subprocess
import sys
import urllib.request

from children import wait
from worker_node import BUILD, DEADLINE_S, NO_PROXY, Node

USERS = ["cli", "socket", "sse", "tasks"]
EVENTS = list(range(1000))
PATIENT = ("--lease-ttl", "60s", "--worker-timeout", "60s", "--worker-wait", "60s")
APP = """
from troupe import Entity, Task, durable, task

@task
async def greet(t: Task) -> None:
    t.emit("hello")

class Room(Entity):
    users: list[str]

    @durable
    def talk(self) -> None:
        self.start_task(greet)

    @durable
    def burst(self, events: list) -> None:
        for event in events:
            self.publish(event)

    def on_watch(self, user: str) -> None:
        self.users.append(user)

    def on_unwatch(self, user: str) -> None:
        self.users.remove(user)

    def view(self) -> list[str]:
        return sorted(self.users)
"""


def token(user):
    return user * 16


def watch_cli(node, user, *options):
    command = [os.path.join(BUILD, "bin", "troupe"), "watch", "room:1", "--node", node.address]
    command += [f"--timeout={DEADLINE_S}s", "--token-file", user, *options]
    node.write(user, token(user))
    os.chmod(os.path.join(node.folder, user), 0o600)
    with subprocess.Popen(command, stdout=subprocess.PIPE, cwd=node.folder) as cli:
        try:
            yield from map(json.loads, cli.stdout)
        finally:
            cli.kill()


def watch_sse(node):
    headers = {"Authorization": "Bearer " + token("sse")}
    request = urllib.request.Request(f"http://{node.web}/v1/watch?topic=room:1", headers=headers)
    with NO_PROXY.open(request, timeout=DEADLINE_S) as stream:
        yield from (json.loads(line[5:]) for line in stream if line.startswith(b"data:"))


def watch_socket(node):
    host, port = node.web.split(":")
    with socket.create_connection((host, int(port)), DEADLINE_S) as link, link.makefile("rb") as stream:
        link.sendall(
            b"GET /v1/socket HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
            b"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n"
            b"Authorization: Bearer %s\r\n\r\n" % token("socket").encode()
        )
        while stream.readline().strip():
            pass
        text = b'{"watch": ["room:1"]}'
        link.sendall(struct.pack(">BBI", 0x81, 0x80 | len(text), 0) + text)
        while True:
            opcode, length = stream.read(2)
            text = stream.read(length if length < 126 else int.from_bytes(stream.read(2), "big"))
            if opcode == 0x81:
                yield json.loads(text)


def main():
    acl = "bind caller @anybody\nallow caller room burst\nallow caller room talk\nallow caller room $view\n"
    for user in USERS:
        acl += f"token {hashlib.sha256(token(user).encode()).hexdigest()} {user}\nbind view {user}\n"
    worker = sys.executable + " -m troupe {folder}/app.py"
    with Node("--acl", "acl", *PATIENT, worker=worker, files={"app.py": APP, "acl": acl}) as node:
        wait("the worker serves", lambda: node.call("room/1", "$view") == [])
        with_tasks = [watch_cli(node, "tasks", "--tasks"), watch_sse(node), watch_socket(node)]
        watchers = [watch_cli(node, "cli"), *with_tasks]
        with contextlib.ExitStack() as stack:
            for updates in watchers:
                next(stack.enter_context(contextlib.closing(updates)))  # the view
            wait("all users are present", lambda: node.call("room/1", "$view") == USERS)
            node.ask("room/1", "talk", {})
            for updates in with_tasks:
                output, end = (next(updates)["event"]["$task"] for _ in range(2))
                assert (output["items"], end["ended"]) == (["hello"], "ok"), (output, end)
            # EVENTS fills the buffer, so the watcher without tasks must first get past the task's events.
            for events in (["first"], EVENTS):
                node.ask("room/1", "burst", {"events": events})
                for updates in watchers:
                    for event in events:
                        update = next(updates)
                        assert update.get("event") == event, (update, event)
        wait("all users have left", lambda: node.call("room/1", "$view") == [])
        output = node.get(f"/v1/call/room/1/$output?timeout_ms={DEADLINE_S * 1000}")
        assert json.loads(output) == {"tasks": []}, output


main()
