"""Calls as type checkers, and so editors, see them. Nobody runs this: mypy and pyright check it.

A line with a comment of the kind ``type: ignore`` has to be wrong: strict checkers complain if it is not.
"""

from __future__ import annotations

import asyncio
from typing import Any, ClassVar, assert_type

from troupe import (
    AsyncClient,
    BlockingTask,
    Client,
    Entity,
    Outcome,
    Page,
    Refused,
    Task,
    durable,
    keep_history,
    middleware,
    read,
    task,
    transaction,
)
from troupe.test import World


class Venue(Entity):
    booked: dict[int, str]

    @durable
    def book(self, seat: int, guest: str = "") -> bool:
        return seat in self.booked

    @read
    async def weather(self) -> str:
        return "fine"

    @durable(timeout=30)
    async def plan(self) -> None:
        self.send(Venue, "hall").book(7, guest="ann")
        self.cast(Venue, "hall").weather()
        self.send(Venue, "hall").book("7")  # type: ignore[arg-type]
        one, two = await asyncio.gather(
            self.ask(Venue, "hall").weather(), self.ask(Venue, "hall").book(seat=7)
        )
        assert_type(one, str)
        assert_type(two, bool)
        assert_type(self.book(7), bool)
        self.remind(self.lapse, after=60, seat=7)
        self.remind(self.lapse, after=60, seat="7")  # type: ignore[call-overload]

    @transaction(timeout=1)
    def move(self, seat: int) -> int:
        self.also(Venue, "hall").book(seat, guest="ann")
        self.also(Venue, "hall").book("7")  # type: ignore[arg-type]
        self.also(Venue, "hall").bok(7)  # type: ignore[attr-defined]
        self.also("counter", "moves").incr(by=1)
        return seat

    def lapse(self, seat: int) -> None:
        del self.booked[seat]


@task(attempts=3)
async def forecast(t: Task[int], days: int) -> str:
    assert_type(t.resumed, int | None)
    await t.checkpoint("1")  # type: ignore[arg-type]
    return await t.ask(Venue, "hall").weather()


@task
def reserve(t: BlockingTask, seat: int) -> bool:
    t.checkpoint(seat)
    return t.ask(Venue, "hall").book(seat)


class Planner(Entity):
    def plan(self) -> None:
        self.start_task(forecast, done=self.planned, days=3)
        self.start_task(forecast, days="3")  # type: ignore[call-overload]
        self.start_task(reserve, done=self.planned, seat=3)  # type: ignore
        self.start_task("elsewhere", done=self.planned, anything=3)
        self.remind(self.plan, cron="0 7 * * 1", zone="Europe/Berlin")

    def planned(self, outcome: Outcome[str]) -> None:
        assert_type(outcome.result, str)

    def on_watch(self, user: str) -> None: ...

    async def on_unwatch(self, user: str) -> None: ...


def wait(client: Client, world: World) -> None:
    opera = client(Venue, "opera")
    assert_type(opera.book(seat=7, guest="ann"), bool)
    assert_type(opera.weather(), Any)
    opera.book(seat="7")  # type: ignore[arg-type]
    opera.book()  # type: ignore[call-arg]
    opera.bok()  # type: ignore[attr-defined]
    assert_type(client.get(Venue, "opera").booked, dict[int, str])
    client.get(Venue)  # type: ignore[call-overload]
    assert_type(world(Venue, "opera").book(7), bool)
    assert_type(world.wait(world.begin(Venue, "opera").weather()), str)
    with client.transaction(timeout=3) as t:
        moved, state = t(Venue, "opera").move(7), t.get(Venue, "hall")
        t(Venue, "arena").book(seat="7")  # type: ignore[arg-type]
        t.call("counter/moves", "incr")
    assert_type(t.result(moved), int)
    assert_type(t.result(state).booked, dict[int, str])
    assert_type(world.fail_each_participant(lambda: opera.move(7)), int)


async def go_on(client: AsyncClient) -> None:
    task = asyncio.create_task(client(Venue, "opera").book(7))
    assert_type(await task, bool)
    assert_type(await client(Venue, "opera").weather(), str)
    assert_type((await client.get(Venue, "opera")).booked, dict[int, str])
    async with client.transaction() as t:
        weather = t(Venue, "opera").weather()
        t(Venue, "hall").book(7)
    assert_type(t.result(weather), str)


class OldSender(Entity):
    def on_given_up(self, kind: str, id: str, method: str, status: str, text: str) -> None:
        super().on_given_up(kind, id, method, status, text)


class NewSender(Entity):
    def on_given_up(
        self,
        kind: str,
        id: str,
        method: str,
        status: str,
        text: str,
        request: dict[str, Any],
        code: str | None,
    ) -> None: ...


class OldRefusal(Refused):
    """An application's class that is older than the attributes of these names."""

    code: int = 402
    reason = ("card", "limit")

    def __init__(self, data: bytes) -> None:
        super().__init__("declined")
        self.data = data


class OtherOldRefusal(Refused):
    code: ClassVar[str] = "late"

    @property
    def data(self) -> int:
        return 1


def fields_of(error: Refused) -> list[Any]:
    return [error.code, error.data, error.application_message, error.reason, error.error_id]


async def queries(troupe: Client, aio: AsyncClient, t: Task) -> None:
    assert_type(troupe.query(Venue, "by_city", eq="rome", from_=[1, "a"], limit=5), Page)
    assert_type(await t.query("venue", "all", timeout=1), Page)
    troupe.query(Venue, "all", limit="5")  # type: ignore[arg-type]
    troupe.watch_query(Venue, "all", cursor="a")  # type: ignore[call-arg]
    async for page in aio.watch_query(Venue, "all"):
        assert_type(page.rows[0].id, str)


class OwnNames(Entity, history=keep_history(redact=["card"])):
    history: list[int]

    @read
    def middleware(self) -> list[int]:
        return self.history


def observing(troupe: Client) -> None:
    assert_type(troupe(OwnNames, "1", traceparent=None).middleware(), list[int])
    middleware(failed=lambda _, call: assert_type(call.sender, str | None))
    keep_history(days="7")  # type: ignore[arg-type]
