#!/usr/bin/env python3
"""Generated Unicode text reaches every client unchanged, as a view, as events and as task output. Every client
also learns that an entity is broken.

watching_text.py SOURCE BUILD. TEST_SEED and TEST_EXAMPLES choose other texts, and more of them.
"""

import contextlib
import dataclasses
import json
import os
import random
import socket
import struct
import subprocess
import sys
import threading
import urllib.parse
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from worker_node import BUILD, DEADLINE_S, SDK, Node

sys.path.insert(0, SDK)
from troupe import Client, Refused  # noqa: E402

Updates = Iterator[dict[str, Any]]

SEED = int(os.environ.get("TEST_SEED", "1"))
EXAMPLES = int(os.environ.get("TEST_EXAMPLES", "100"))
PACKAGE = f"{BUILD}/share/troupe/typescript"
ID = "\ufeffa\u2028é🎭"
PATIENT = ("--lease-ttl", "60s", "--worker-timeout", "60s", "--worker-wait", "60s")
PIECES = [*"\u2028\u2029\x85\0\r\n\t\v\f\x1c\x1e\x7f\ufeff\ufffd\uffff\U0010ffff\u0301\u200d\u202e🎭\"\\: "]
PIECES += ["\r\n", "\n\n", "\n\ndata: ", "id: ", "\\u0000", "\\n", "{ \t"]
PYTHON_APP = """
from troupe import Entity, Task, durable, task

@task
async def speak(t: Task, texts: list[str]) -> None:
    for text in texts:
        t.emit(text)

class Room(Entity):
    texts: list[str]

    @durable
    def keep(self, texts: list[str]) -> None:
        self.texts = texts

    @durable
    def say(self) -> None:
        for text in self.texts:
            self.publish({"text": text})
        self.start_task(speak, texts=self.texts)

    def on_start(self) -> None:
        assert self.id != "broken"

    def view(self) -> list[str]:
        assert self.id != "blind"
        return self.texts
"""
TYPESCRIPT_APP = f"""
import {{ Entity, task }} from "{Path(PACKAGE).as_uri()}/dist/index.js";

export const speak = task(async (texts, t) => texts.forEach((text) => t.emit(text)));

export class Room extends Entity {{
  static calls = {{ keep: "durable", say: "durable" }};
  texts = [];
  keep({{ texts }}) {{ this.texts = texts; }}
  say() {{
    for (const text of this.texts) this.publish({{ text }});
    this.startTask(speak, this.texts);
  }}
  view() {{ return this.texts; }}
}}
"""


def generate() -> list[str]:
    chance = random.Random(SEED)

    def piece() -> str:
        code = chance.randrange(chance.choice([0x80, 0xD800, 0x110000]))
        return chance.choice(PIECES) if chance.random() < 0.5 or 0xD800 <= code < 0xE000 else chr(code)

    return PIECES + ["".join(piece() for _ in range(chance.randrange(12))) for _ in range(EXAMPLES)]


def watch_program(*command: str) -> Updates:
    with subprocess.Popen(command, stdout=subprocess.PIPE) as program:
        assert program.stdout
        deadline = threading.Timer(DEADLINE_S, program.kill)
        deadline.start()
        try:
            yield from map(json.loads, program.stdout)
        finally:
            deadline.cancel()
            program.kill()


def watch_python(node: Node, topic: str) -> Updates:
    with Client(node.address, timeout=DEADLINE_S) as troupe:
        try:
            for news in troupe.watch(topic, tasks=True):
                task = news.task and dataclasses.asdict(news.task)
                yield {"event": news.event, "view": news.now, "task": task, "missed": news.missed}
        except Refused as error:
            yield {"problem": {"title": error.status, "reason": error.reason}}


def watch_socket(node: Node, topic: str) -> Updates:
    host, port = node.web.split(":")
    with socket.create_connection((host, int(port)), DEADLINE_S) as link, link.makefile("rb") as stream:
        link.sendall(
            b"GET /v1/socket HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
            b"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n"
        )
        while stream.readline().strip():
            pass
        text = json.dumps({"watch": [topic]}).encode()
        link.sendall(struct.pack(">BBI", 0x81, 0x80 | len(text), 0) + text)
        while True:
            opcode, length = stream.read(2)
            if length >= 126:
                length = int.from_bytes(stream.read(2 if length == 126 else 8), "big")
            text = stream.read(length)
            if opcode == 0x81:
                yield json.loads(text.decode())


def read_until_task_ends(updates: Updates) -> tuple[list[Any], list[str]]:
    """Return the events and the task's output, from a client that assembles the output or from raw events.

    A client's first read of `$output` can return after the task has started, so output can arrive before earlier events.
    """
    events: list[Any] = []
    items: list[str] = []
    has_task_events = False
    for update in updates:
        assert not update.get("missed"), update
        task = update.get("task") or update["event"].get("$task")
        if not task:
            assert not has_task_events, f"an event follows a task's event: {update!a}"
            events.append(update["event"])
            continue
        has_task_events = "items" in task
        items = task["output"] if "output" in task else items + task["items"]
        if task.get("ended"):
            break
    return events, items


def watch_all(node: Node, topic: str) -> dict[str, Updates]:
    script = ("node", str(Path(__file__).with_suffix(".mjs")), PACKAGE)
    cli = (f"{BUILD}/bin/troupe", "watch", topic, "--tasks", "--node", node.address, f"--timeout={DEADLINE_S}s")
    return {
        "browser": watch_program(*script, "browser", f"http://{node.web}", topic),
        "Node.js": watch_program(*script, "node", node.address, topic),
        "CLI": watch_program(*cli),
        "Python": watch_python(node, topic),
        "WebSocket": watch_socket(node, topic),
    }


def check_broken(node: Node, topic: str, status: str) -> None:
    for name, updates in watch_all(node, topic).items():
        with contextlib.closing(updates):
            update = next(updates)
        if name == "CLI":
            assert update["end"] == status, update
        else:
            assert (update["problem"]["title"], update["problem"]["reason"]) == (status, "FAULT"), (name, update)


def check(worker: str, files: dict[str, str]) -> None:
    texts, topic, entity = generate(), f"room:{ID}", f"room/{urllib.parse.quote(ID)}"
    with Node(*PATIENT, worker=worker, files=files) as node, contextlib.ExitStack() as stack:
        node.ask(entity, "keep", {"texts": texts})
        clients = watch_all(node, topic)
        for name, updates in clients.items():
            stack.callback(updates.close)
            assert next(updates)["now" if name == "CLI" else "view"] == texts, f"seed {SEED}: the view differs in the {name} client"
        node.ask(entity, "say")
        for name, updates in clients.items():
            events, output = read_until_task_ends(updates)
            assert events == [{"text": text} for text in texts], f"seed {SEED}: the events differ in the {name} client: {events!a}"
            assert output == texts, f"seed {SEED}: the task's output differs in the {name} client: {output!a}"
        if "app.py" in files:
            check_broken(node, "room:broken", "UNAVAILABLE")
            check_broken(node, "room:blind", "INTERNAL")


if not os.path.isdir(PACKAGE):
    print("skipped: the TypeScript package is not built")
    sys.exit(77)
check(sys.executable + " -m troupe {folder}/app.py", {"app.py": PYTHON_APP})
check(f"node {PACKAGE}/dist/worker/main.js {{folder}}/app.mjs", {"app.mjs": TYPESCRIPT_APP})
