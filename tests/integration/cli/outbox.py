"""`troupe outbox` and `troupe status` with messages that a worker has rejected.

    outbox.py BUILD STORE"""
import json
import os
import pathlib
import sys
from typing import Any

from tables_fixture import Tables, expect, tables, wait, write

APP = """
from troupe import Entity, NotFound, durable

class Box(Entity):
    is_open: bool = False
    got: list[int]

    @durable
    def post(self, n: int) -> None:
        self.send(Box, "target").take(n)

    @durable
    def unlock(self) -> None:
        self.is_open = True

    @durable
    def take(self, n: int) -> None:
        if not self.is_open:
            raise NotFound("the box is locked")
        self.got.append(n)
"""


def start(t: Tables) -> None:
    t.node("n1", "--worker", f"{sys.executable} -m troupe {write('app.py', APP)}", "--worker-copies", "1", kinds=None)
    wait("the kind is there", lambda: "box" in t.troupe("kinds", codes=(0, 1, 3)))


def outbox(t: Tables, *words: str) -> Any:
    return json.loads(t.troupe("outbox", "--json", "--timeout", "60s", *words))


def status(t: Tables) -> str:
    return t.troupe("status", "--timeout", "60s", codes=(0, 1, 2, 3))


def main() -> None:
    os.environ.update(PYTHONPATH=str(pathlib.Path(__file__).resolve().parents[3] / "sdk/python/src"), PYTHONDONTWRITEBYTECODE="1")
    with tables(sys.argv[1], sys.argv[2]) as t:
        start(t)
        for n, sender in enumerate("aabc"):
            t.troupe("call", f"box/{sender}", "post", json.dumps({"n": n}), "--timeout", "60s")
        wait("all are listed", lambda: [e.get("parked") for e in outbox(t).get("entities", [])] == [2, 1, 1])
        t.stop("n1")
        start(t)
        wait("status counts them after a restart", lambda: "4 messages, reminders or tasks are parked" in status(t))
        t.troupe("call", "box/target", "unlock", "--timeout", "60s")
        expect("one sender's messages are dropped", outbox(t, "box/c", "--drop")["changed"] == 1)
        first = outbox(t, "box/a")["messages"][0]
        expect("the reason is kept", first["error"] == "the box is locked")
        unknown = t.troupe("outbox", "box/a", "--drop", "--message", "1", "--timeout", "60s", "--json", codes=(1,))
        expect("an unknown ID is not found", "NOT_FOUND" in unknown)
        expect("one message is retried", outbox(t, "box/a", "--retry", "--message", first["id"])["changed"] == 1)
        expect("the others are retried", outbox(t, "--retry")["changed"] == 2)
        wait("each arrives once", lambda: sorted(t.get("box/target")["got"]) == [0, 1, 2])
        wait("the note is gone", lambda: "parked" not in status(t))


if __name__ == "__main__":
    main()
