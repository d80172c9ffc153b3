"""A kind with each feature of docs/guides. test_manual.py calls it on a real node."""

import asyncio
import os
import signal
from pathlib import Path

from troupe import Entity, NotFound, durable, read


class Page(Entity, events=str):
    lines: list[str]
    waiting: list[int]

    # ---- it can run twice ----

    @durable
    def pay(self, file: str) -> str:
        """Note the key outside of Troupe, and kill the worker."""
        with Path(file).open("a") as paid:
            paid.write(f"{self.key} {self.again}\n")
        if not self.again:
            os.kill(os.getpid(), signal.SIGKILL)
        return self.key

    @durable(timeout=0.5)
    async def linger(self) -> None:
        self.lines.append("never")
        await asyncio.sleep(60)

    # ---- faults ----

    @durable
    def fail(self) -> None:
        print("before it fails")
        self.lines.append("never")
        self.lines[9] = "x"

    # ---- other entities ----

    @durable
    def tell(self, page: str, text: str) -> None:
        self.send(Page, page).write(text)
        self.cast(Page, page).write(text)

    @durable
    def write(self, text: str) -> int:
        if not text:
            raise NotFound("there is no text")
        self.lines.append(text)
        self.publish(text)
        return len(self.lines)

    def on_given_up(self, kind: str, id: str, method: str, status: str, text: str) -> None:
        self.lines.append(f"{kind}/{id} {method}: {status} {text}")

    @read
    def all(self) -> list[str]:
        return self.lines

    @durable
    async def copy(self, page: str) -> int:
        self.lines += await self.ask(Page, page).all()
        return len(self.lines)

    @durable
    async def ask_back(self, page: str) -> int:
        return await self.ask(Page, page).copy(self.id)

    # ---- time ----

    @durable
    def plan(self, text: str, after: float) -> None:
        self.remind(self.due, after=after, text=text)
        self.start_timer(self.due, after=after, text="a timer")

    def due(self, text: str) -> None:
        self.lines.append(text)

    # ---- events and views ----

    def on_start(self) -> None:
        self.subscribe("page:news")

    def on_event(self, topic: str, event: str) -> None:
        if self.id != "news":
            self.lines.append(f"{topic}: {event}")

    def view(self) -> int:
        return len(self.lines)

    # ---- answers that come later ----

    @durable
    def wait(self) -> str:
        self.waiting.append(self.call.number)
        return self.later()

    @durable
    def let_go(self, text: str) -> int:
        for number in self.waiting:
            self.answer(number, text)
        n, self.waiting = len(self.waiting), []
        return n
