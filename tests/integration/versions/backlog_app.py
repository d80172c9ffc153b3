"""The kinds of backlogs.py. They use only what the SDK of 0.4 has.

Messages, reminders and tasks stay pending while the file `closed` exists in the worker's folder.
For messages to sink/hub, that file is `hub-closed`.
"""

import asyncio
from pathlib import Path

from troupe import (
    Entity,
    FailedPrecondition,
    Log,
    Outcome,
    Table,
    Task,
    Unavailable,
    durable,
    read,
    task,
)

CLOSED = Path("closed")
YEAR_S = 365 * 86400


@task(timeout=600)
async def job(t: Task[int], n: int) -> int:
    if t.resumed is None:
        t.emit(f"first {n}")
        await t.checkpoint(n)
    while CLOSED.exists():
        await asyncio.sleep(0.1)
    t.emit(f"second {n}")
    return n


class Sink(Entity):
    got: dict[str, list[int]]

    @durable
    def take(self, sender: str, n: int, rejects: bool) -> None:
        if Path("hub-closed" if self.id == "hub" else CLOSED).exists():
            raise FailedPrecondition("closed") if rejects else Unavailable("closed")
        self.got.setdefault(sender, []).append(n)


class Journal(Entity):
    lines: Log[int]
    places: Table[int]

    @durable
    def note(self, n: int) -> None:
        self.places.set(str(n), self.lines.push(n))

    @read
    async def entries(self, count: int) -> list[tuple[int, int | None]]:
        return [(n, await self.places.get(str(n))) for _, n in await self.lines.last(count + 1)]


class Source(Entity):
    count: int = 0
    rung: list[int]
    finished: list[str]

    @durable
    def bump(self) -> None:
        self.count += 1

    @read
    def total(self) -> int:
        return self.count

    @durable
    def post(self, to: str, count: int, first: int = 0, rejects: bool = False) -> None:
        for n in range(first, first + count):
            self.send(Sink, to).take(self.id, n, rejects)

    @durable
    def plan(self, count: int, first: int = 0, distant: bool = False) -> None:
        for n in range(first, first + count):
            self.remind(self.ring, after=YEAR_S if distant else 0.1, label=str(n), n=n)

    @durable
    def begin(self, count: int, first: int = 0) -> None:
        for n in range(first, first + count):
            self.start_task(job, done=self.done, label=str(n), n=n)

    @durable
    def step(self, to: str, n: int) -> None:
        self.count += 1
        self.post(to, 4, 4 * n)
        self.plan(1, n)
        self.begin(1, n)
        self.send(Journal, self.id).note(n)

    def ring(self, n: int) -> None:
        if CLOSED.exists():
            raise Unavailable("closed")
        self.rung.append(n)

    def done(self, outcome: Outcome[int]) -> None:
        self.finished.append(f"{outcome.result}: {', '.join(outcome.output)}")
