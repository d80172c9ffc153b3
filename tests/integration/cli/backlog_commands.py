"""The commands that list and change plans, on an entity that has several pages of each.

    backlog_commands.py BUILD STORE"""
import json
import os
import pathlib
import sys
from typing import Any

from tables_fixture import Tables, expect, tables, wait, write

MANY = 2100
APP = f"""
from troupe import Entity, NotFound, durable

class Box(Entity):
    @durable
    def fill(self) -> None:
        for n in range({MANY}):
            self.remind(self.ring, after=3600, label=str(n))
            self.start_task("missing", label=str(n), text="x" * 1100)  # stored apart from the task

    @durable
    def post(self) -> None:
        for n in range({MANY}):
            self.send(Box, f"b{{n % 100}}").take()

    @durable
    def ring(self) -> None:
        pass

    @durable
    def take(self) -> None:
        raise NotFound("the box is locked")
"""


def run(t: Tables, *words: str) -> str:
    return t.troupe(*words, "--timeout", "60s")


def listed(t: Tables, *words: str) -> Any:
    return json.loads(run(t, *words, "--json"))


def check_reminders(t: Tables) -> None:
    expect("the table says what it leaves out", "and 100 more" in run(t, "reminders", "box/a"))
    expect("JSON has all reminders", len({r["name"] for r in listed(t, "reminders", "box/a")["reminders"]}) == MANY)
    run(t, "export", "--all", "--drop-pending", "backup")
    expect("an export has all reminders", pathlib.Path("backup/pending.ndjson").read_text().count('"ring"') == MANY)


def check_tasks(t: Tables) -> None:
    for words in (["box/a"], []):
        expect("all tasks are listed", len(listed(t, "tasks", *words, "--limit", "5000")["tasks"]) == MANY)
    expect("all tasks are cancelled", listed(t, "tasks", "--cancel", "--yes")["changed"] == MANY)


def check_outbox(t: Tables) -> None:
    run(t, "call", "box/a", "post")
    wait("all are parked", lambda: sum(m["parked"] for m in listed(t, "outbox", "box/a")["messages"]) == MANY)
    last = listed(t, "outbox", "box/a")["messages"][-1]["id"]
    rest = listed(t, "outbox", "box/a", "--drop", "--message", last)
    expect("one message of a later page is dropped", rest["changed"] == 1 and len(rest["messages"]) == MANY - 1)
    expect("the others are dropped", listed(t, "outbox", "box/a", "--drop")["changed"] == MANY - 1)


def main() -> None:
    os.environ.update(PYTHONPATH=str(pathlib.Path(__file__).resolve().parents[3] / "sdk/python/src"), PYTHONDONTWRITEBYTECODE="1")
    with tables(sys.argv[1], sys.argv[2]) as t:
        t.node("n1", "--worker", f"{sys.executable} -m troupe {write('app.py', APP)}", "--worker-copies", "1", kinds=None)
        wait("the kind is there", lambda: "box" in t.troupe("kinds", codes=(0, 1, 3)))
        run(t, "call", "box/a", "fill")
        check_reminders(t)
        check_tasks(t)
        check_outbox(t)


if __name__ == "__main__":
    main()
