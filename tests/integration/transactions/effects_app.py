"""The kinds of transaction_effects.py. Each effect carries a tag, which shows whose effect has happened."""

import os
from typing import Any

from troupe import (
    BlockingTask,
    Entity,
    Log,
    Outcome,
    OutOfRange,
    Table,
    durable,
    read,
    task,
)


@task
def echo(t: BlockingTask, tag: str) -> str:
    with open("tasks", "a", encoding="utf-8") as file:
        file.write(tag + "\n")
    return tag


class Gate(Entity):
    """Refuses while it is closed."""

    is_open: bool
    passed: list[str]

    @read
    def node(self) -> str:
        return os.environ["NODE"]

    @durable
    def set(self, is_open: bool) -> None:
        self.is_open = is_open

    @durable
    def enter(self, tag: str) -> None:
        if not self.is_open:
            raise OutOfRange("closed")
        self.passed.append(tag)


class Sink(Entity):
    notes: list[str]

    @durable
    def note(self, what: str, tag: str) -> None:
        self.notes.append(f"{what} {tag}")


class Actor(Entity):
    tags: list[str]
    lines: Log[str]
    table: Table[str]

    @read
    def node(self) -> str:
        return os.environ["NODE"]

    def view(self) -> list[str]:
        return self.tags

    @durable
    async def act(self, tag: str, partner: str = "", gate: str = "") -> list[str]:
        """Have every kind of effect, and return the keys that the table had before."""
        keys = [key for key, _ in await self.table.first(100)]
        self.tags.append(tag)
        self.lines.push(tag)
        self.table.set(tag, tag)
        self.publish(tag)
        self.send(Sink, self.id).note("send", tag)
        self.cast(Sink, self.id).note("cast", tag)
        self.remind(self.tell, after=0, label=tag, what="reminder", tag=tag)
        self.start_timer(self.tell, 0, tag, what="timer", tag=tag)
        self.start_task(echo, done=self.echoed, label=tag, tag=tag)
        if partner:
            self.also(Actor, partner).act(tag, gate=gate)
        elif gate:
            self.also(Gate, gate).enter(tag)
        return keys

    def tell(self, what: str, tag: str) -> None:
        self.send(Sink, self.id).note(what, tag)

    def echoed(self, outcome: Outcome[str]) -> None:
        self.tell("task", outcome.result)

    @durable
    def plan(self) -> None:
        self.remind(self.tell, after=3600, label="kept", what="reminder", tag="kept")

    @durable
    def wipe(self, gate: str, delete: bool) -> None:
        self.forget(self.tell, "kept")
        self.table.clear()
        self.lines.clear()
        self.also(Gate, gate).enter("wipe")
        if delete:
            self.delete()

    @read
    async def contents(self) -> dict[str, Any]:
        log, table = await self.lines.first(100), await self.table.first(100)
        return {"tags": self.tags, "log": [tag for _, tag in log], "table": [key for key, _ in table]}


class Starter(Entity):
    """Begins transactions in the background."""

    done: list[str]
    given_up: list[str]

    @durable
    def enter(self, tag: str, gate: str) -> None:
        self.done.append(tag)
        self.also(Gate, gate).enter(tag)

    @durable
    def by_reminder(self, gate: str) -> None:
        self.remind(self.enter, after=0, tag="reminder", gate=gate)

    @durable
    def by_task(self, gate: str) -> None:
        self.start_task(echo, done=self.echoed, tag=gate)

    def echoed(self, outcome: Outcome[str]) -> None:
        self.enter("task", outcome.result)

    @durable
    def by_message(self, to: str, gate: str) -> None:
        self.send(Starter, to).enter("message", gate)

    def on_given_up(self, kind: str, id: str, method: str, status: str, text: str) -> None:
        self.given_up.append(f"{status} {text}")

    @durable
    def count(self, gate: str) -> None:
        self.also("counter", self.id).incr(by=2)
        self.also(Gate, gate).enter("count")


class Pile(Entity):
    """Has a state that is large enough for the worker to run its calls in batches."""

    padding: str = "x" * 3000
    items: list[int]

    @durable
    def push(self, item: int, gate: str = "") -> int:
        self.items.append(item)
        if gate:
            self.also(Gate, gate).enter(str(item))
        return len(self.items)
