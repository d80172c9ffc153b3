"""The kinds of the tests in this folder. They run with each SDK since 0.3, and use what that SDK has.

Messages, reminders and tasks stay pending while the file `closed` exists in the worker's folder.
For messages to sink/hub, that file is `hub-closed`.
"""

import asyncio
from pathlib import Path

import troupe
from troupe import Entity, FailedPrecondition, Unavailable, durable, read

CLOSED = Path("closed")
YEAR_S = 365 * 86400
SINCE_0_4, SINCE_0_5 = hasattr(troupe, "task"), hasattr(troupe, "Policy")


class Band(Entity):
    name: str = ""

    @durable
    def rename(self, name: str) -> None:
        self.name = name


class Sink(Entity):
    got: dict[str, list[int]]

    @durable
    def take(self, sender: str, n: int, rejects: bool) -> None:
        if Path("hub-closed" if self.id == "hub" else CLOSED).exists():
            raise FailedPrecondition("closed") if rejects else Unavailable("closed")
        self.got.setdefault(sender, []).append(n)


if SINCE_0_4:

    @troupe.task(timeout=600)
    async def job(t: troupe.Task[int], n: int) -> int:
        if t.resumed is None:
            t.emit(f"first {n}")
            await t.checkpoint(n)
        while CLOSED.exists():
            await asyncio.sleep(0.1)
        t.emit(f"second {n}")
        return n

    class Journal(Entity):
        lines: troupe.Log[int]
        places: troupe.Table[int]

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

    def ring(self, n: int) -> None:
        if CLOSED.exists():
            raise Unavailable("closed")
        self.rung.append(n)

    if SINCE_0_4:

        @durable
        def schedule(self) -> None:
            self.remind(self.ring, cron="0 7 29 2 *", zone="Europe/Berlin", n=0)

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

        def done(self, outcome: troupe.Outcome[int]) -> None:
            self.finished.append(f"{outcome.result}: {', '.join(outcome.output)}")


if SINCE_0_5:

    class Doc(Entity, indexes={"all": troupe.Index(fields=["n"])}, history=troupe.keep_history()):
        n: int = 0

        @durable
        def add(self) -> int:
            self.n += 1
            return self.n

    class Vault(Entity, access=troupe.Policy(roles="roles_of", calls={"claim": "@user", "add": "owner", "end": "owner"})):
        owner: str = ""
        n: int = 0

        def roles_of(self, caller: troupe.Caller) -> str | None:
            return "owner" if caller.name == self.owner else None

        @durable
        def claim(self) -> None:
            self.owner = self.owner or self.caller.name

        @durable
        def add(self) -> int:
            self.n += 1
            return self.n

        @durable
        def end(self) -> None:
            self.delete()

    class Slip(Entity, access=troupe.Policy(parent=("vault", "vault"), calls={})):
        """Makes Vault a parent, whose deleted IDs are reserved."""

        vault: str = ""
