"""Kinds that refuse in every way, for a world and for a real node."""

from __future__ import annotations

import asyncio
from collections import Counter
from dataclasses import dataclass
from datetime import date
from typing import Any, ClassVar

from troupe import Entity, FailedPrecondition, Outcome, Task, durable, read, task, transaction
from troupe.errors import BY_STATUS


@dataclass
class Next:
    day: date


def sold_out() -> FailedPrecondition:
    return FailedPrecondition("sold out", code="sold_out", data=Next(date(2031, 1, 1)))


DATA = {"day": "2031-01-01"}


class Declined(FailedPrecondition):
    """An application's class that is older than `code` and `data`."""

    def __init__(self, secret: str) -> None:
        self.code, self.data, self.reason = 402, secret, secret
        super().__init__("declined")


@task
async def order(t: Task, ask: bool) -> None:
    if ask:
        await t.ask(Gig, "asked").book()
    raise sold_out()


@task(attempts=1)
async def idle(t: Task, text: str = "") -> None: ...


class Gig(Entity):
    runs: ClassVar[Counter[str]] = Counter()
    sold: int
    waiting: int

    @durable
    def book(self, day: date | None = None) -> None:
        raise sold_out()

    @transaction
    def sell(self) -> int:
        self.sold += 1
        return self.sold

    @durable
    def decline(self) -> None:
        raise Declined("card 1234")

    @durable
    def crash(self) -> None:
        raise KeyError("secret")

    @durable(timeout=0.05)
    async def hang(self) -> None:
        await asyncio.sleep(60)

    @durable
    def refuse_with(self, size: int) -> None:
        raise FailedPrecondition("no", code="c", data="x" * size if size else object())

    @durable
    def throw(self, status: str, text: str, times: int) -> None:
        self.runs[self.id] += 1
        if self.runs[self.id] <= times:
            raise BY_STATUS[status](text, code="c")

    @read
    def count(self) -> int:
        return self.runs[self.id]

    @durable
    def wait(self) -> None:
        self.waiting = self.call.number
        self.later()

    @durable
    def close(self) -> None:
        self.refuse(self.waiting, sold_out())


class Fan(Entity):
    heard: list[Any]

    @durable
    async def relay(self, method: str) -> None:
        await getattr(self.ask(Gig, f"for-{self.id}"), method)()

    @durable
    async def catch(self) -> list[Any]:
        try:
            await self.ask(Gig, "g").book()
        except FailedPrecondition as why:
            return [why.code, why.data, why.application_message, why.reason]
        return []

    @durable
    def join(self) -> None:
        self.also(Gig, "g").book()

    @durable
    def tell(self) -> None:
        self.send(Gig, "g").book(date(2030, 1, 2))

    def on_given_up(
        self,
        kind: str,
        id: str,
        method: str,
        status: str,
        text: str,
        request: dict[str, Any],
        code: str | None,
        data: Any,
    ) -> None:
        self.heard = [request["day"].year, code, data]

    @durable
    def start(self, ask: bool) -> None:
        self.start_task(order, done=self.ended, ask=ask)

    def ended(self, outcome: Outcome[None]) -> None:
        assert outcome.error
        self.heard = [outcome.error.code, outcome.error.data, outcome.error.application_message]

    @durable
    async def use(self, what: str, value: Any, catches: bool = False) -> bool:
        """Pass a caller's value on to Troupe."""
        uses: dict[str, Any] = {
            "input": lambda: self.start_task(idle, text=value),
            "task label": lambda: self.start_task(idle, label=value),
            "task name": lambda: self.start_task(value),
            "label": lambda: self.remind(self.ring, after=1, label=value),
            "request": lambda: self.remind(self.ring, after=1, text=value),
            "cron": lambda: self.remind(self.ring, cron=value),
            "zone": lambda: self.remind(self.ring, cron="0 7 * * *", zone=value),
            "every": lambda: self.remind(self.ring, every=value),
            "at": lambda: self.remind(self.ring, at=value),
            "timer": lambda: self.start_timer(self.ring, value),
            "delay": lambda: self.send(Gig, "g", after=value).sell(),
            "id": lambda: self.send(Gig, value).sell(),
            "message": lambda: self.send(Fan, "b").use("", value),
            "kind": lambda: self.also(value, "a").sell(),
            "topic": lambda: self.publish(1, value),
            "event": lambda: self.publish(value),
            "timeout": lambda: self.ask(Gig, "g", timeout=value).sell(),
        }
        try:
            if asyncio.iscoroutine(result := uses[what]()):
                await result
        except ValueError:
            if not catches:
                raise
            return True
        return False

    def ring(self, text: str = "") -> None: ...
