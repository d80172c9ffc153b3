"""Kinds that contain the snippets of docs/guides verbatim. test_guides.py runs them."""

import asyncio
from typing import Any

from troupe import (
    AlreadyExists,
    BlockingTask,
    Caller,
    Client,
    Entity,
    FailedPrecondition,
    InvalidArgument,
    Outcome,
    Policy,
    Task,
    durable,
    read,
    task,
    volatile,
)
from troupe.test import World


class Cart(Entity, kind="cart"):
    items: dict[str, int]

    @durable
    def add(self, item: str) -> None:
        self.items[item] = self.items.get(item, 0) + 1

    @durable
    def discard(self) -> None:
        self.delete()


class Hall(Entity, version=1):
    guests: list[str]

    @classmethod
    def upgrade(cls, state: dict[str, Any], version: int) -> dict[str, Any]:
        return {**state, "guests": list(state["booked"].values())}

    @read
    def report(self) -> list[str]:
        return self.guests


class Account(Entity, renamed={"funds": "cents"}):
    funds: int = 0


class Customer(Entity, removed=["nickname", "address.fax", "orders.*.note"]):
    funds: int = 0


access = Policy(
    roles="roles_of",
    calls={"create": "@user", "share": "owner", "show": ["owner", "reader"]},
)


class Note(Entity, access=access):
    owner: str
    readers: list[str]
    text: str

    def roles_of(self, caller: Caller) -> str | None:
        if caller.name == self.owner:
            return "owner"
        return "reader" if caller.name in self.readers else None

    @durable
    def create(self, text: str) -> None:
        if self.owner:
            raise AlreadyExists("the note exists")
        self.owner, self.text = self.caller.name, text

    @durable
    def share(self, user: str) -> None:
        self.readers.append(user)

    @read
    def show(self) -> str:
        return self.text


class Folder(Entity, access=Policy(calls={"preview": "@user"})):
    @read
    async def preview(self, note: str) -> str:
        return await self.ask(Note, note).show()


class Wallet(Entity):
    cents: int = 100

    @durable
    def spend(self, cents: int) -> None:
        if cents <= 0:
            raise InvalidArgument("cents must be positive")
        if cents > self.cents:
            raise FailedPrecondition("insufficient funds")
        self.cents -= cents

    @read(timeout=30)
    def balance(self) -> int:
        """Return the balance."""
        return self.cents


class Room(Entity):
    lines: list[str]

    @durable
    def say(self, text: str) -> None:
        self.lines = [*self.lines, text][-20:]
        self.publish({"text": text})

    def view(self) -> list[str]:
        return self.lines


class Guest(Entity):
    notices: list[str]

    @durable
    def notify(self, text: str) -> None:
        self.notices.append(text)


class Club(Entity):
    @durable
    def open(self) -> None:
        self.remind(self.digest, cron="0 7 * * MON", zone="Europe/Berlin")

    def digest(self) -> None:
        self.publish("digest")

    def on_watch(self, user: str) -> None:
        self.publish({"joined": user})

    def on_unwatch(self, user: str) -> None:
        self.publish({"left": user})


@task(timeout=300, attempts=3)
async def reply(t: Task, text: str) -> None:
    for word in text.split():
        t.emit(word)
        await asyncio.sleep(1)


class Chat(Entity):
    lines: list[str]

    @durable
    def say(self, text: str) -> None:
        self.start_task(reply, done=self.replied, text=text)

    @durable
    def halt(self) -> None:
        self.cancel_task(reply)

    def replied(self, outcome: Outcome) -> None:
        self.lines.append(" ".join(outcome.output))

    @durable
    def archive(self) -> None:
        self.start_task(export, done=self.replied, pages=2)


@task
def export(t: BlockingTask[int], pages: int) -> None:
    for page in range(t.resumed or 0, pages):
        t.emit(f"page {page}")
        t.checkpoint(page + 1)


def check_chat() -> None:
    with World(Chat) as world:
        chat = world(Chat, "7")
        chat.say("hello world")
        assert world.tasks(chat)[0].output == ["hello"]
        world.lose_attempt(chat)
        world.advance(seconds=10)
        world.stub_task(reply, lambda t, text: t.emit("stub"))
        chat.say("again")
        assert world.state(chat).lines == ["hello world", "stub"]
        chat.archive()
        assert world.state(chat).lines[-1] == "page 0 page 1"


def print_drafts(troupe: Client) -> None:
    for update in troupe.watch("chat:7", tasks=True):
        if update.task:
            print(update.task.output, update.task.ended)


class Payments:
    def __init__(self) -> None:
        self.keys: list[str] = []

    async def charge(self, cents: int, idempotency_key: str) -> str:
        self.keys.append(idempotency_key)
        return f"paid {cents}"


payments = Payments()


class Desk(Entity):
    latest: str
    receipt: str
    typing: bool
    failures: list[str]
    expired: list[str]
    waiting: list[int]

    @durable
    async def tell(self) -> int:
        self.cast(Guest, "ann").notify("bob is typing")
        self.send(Guest, "ann").notify("your seat is ready")
        cents = await self.ask(Wallet, "ann").balance()
        return cents

    @durable
    async def spend_and_fail(self) -> None:
        self.send(Wallet, "ann").spend(1)
        await self.ask(Wallet, "ann").spend(10)
        raise FailedPrecondition("too late")

    @durable
    def bill(self, cents: int) -> None:
        self.send(Wallet, "ann").spend(cents)

    def on_given_up(self, kind: str, id: str, method: str, status: str, text: str) -> None:
        self.failures.append(f"{method}: {status}")

    @durable
    def sell(self) -> None:
        raise FailedPrecondition("Sold out", code="sold_out", data={"next": "2031-01-01"})

    @durable
    async def charge(self, cents: int) -> None:
        self.receipt = await payments.charge(cents, idempotency_key=self.key)

    @durable
    def order(self, order: str) -> None:
        self.remind(self.expire, after=15 * 60, label=order, order=order)

    @durable
    def forget_order(self, order: str) -> None:
        self.forget(self.expire, order)

    def expire(self, order: str) -> None:
        self.expired.append(order)

    @volatile
    def start_typing(self) -> None:
        self.typing = True
        self.start_timer(self.clear_typing, after=3)

    def clear_typing(self) -> None:
        self.typing = False

    def on_start(self) -> None:
        self.subscribe("room:lobby")

    def on_event(self, topic: str, event: dict[str, str]) -> None:
        self.latest = f"{topic}: {event['text']}"

    @volatile(ids=False)
    def wait(self) -> str:
        self.waiting.append(self.call.number)
        return self.later()

    @durable
    def release(self, text: str) -> None:
        for number in self.waiting:
            self.answer(number, text)
        self.waiting = []
