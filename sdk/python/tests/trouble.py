"""Kinds for test_worker.py, whose methods do what authors' methods may do, good or bad."""

import asyncio
import logging
import os
import signal
import time
from contextlib import suppress
from dataclasses import dataclass
from threading import Thread
from typing import Any

from troupe import Aborted, Entity, NotFound, durable, read, soon, volatile


@dataclass
class Item:
    name: str
    n: int = 1


class Box(Entity, version=2, events=Item | str):
    items: list[Item]
    count: int = 0
    by_number: dict[int, list[str]]
    waiting: list[int]

    @durable
    def put(self, name: str, n: int = 1) -> int:
        """Put something in."""
        self.items.append(Item(name, n))
        self.count += n
        self.by_number.setdefault(n, []).append(name)
        return self.count

    @durable
    def spoil(self, how: str) -> None:
        """Change everything, and then do not end well."""
        self.items.append(Item("spoilt"))
        self.by_number[0] = ["spoilt"]
        self.count = -1
        self.send(Box, "other").put("spoilt")
        match how:
            case "refuse":
                raise Aborted("no")
            case "raise":
                raise ValueError("this is\nspoilt")
            case "file":
                raise FileNotFoundError("no \udc80.txt")  # a name as os.listdir may give it
            case "exit":
                raise SystemExit(3)
            case "type":
                setattr(self, "count", "many")  # noqa: B010
            case "field":
                setattr(self, "colour", "red")  # noqa: B010
            case "inside":
                self.items[0].name = None  # type: ignore[assignment]  # pyright: ignore
            case "half":
                self.items.append(Item("\ud83c"))  # of a character that was cut in two
            case "number":
                self.items.append(Item("nan", float("nan")))  # type: ignore[arg-type]  # pyright: ignore
            case _:
                self.by_number[0] = [object()]  # type: ignore[list-item]  # pyright: ignore

    @read
    def peek(self) -> int:
        """Change something, though it says that it does not."""
        self.count += 100
        self.items.clear()
        return self.count

    @read
    def lie(self) -> int:
        return "text"  # type: ignore[return-value]  # pyright: ignore

    @volatile
    def touch(self) -> None:
        self.count += 1

    @soon
    def end(self) -> None:
        self.delete()

    # ---- effects ----

    @durable
    def everything(self) -> str:
        self.send(Box, "b", after=1.5).put("x", n=2)
        self.cast(Box, "c").touch()
        self.remind(self.due, at=self.now + 60, every=3600, catch_up="each", why="rent")
        self.remind(self.due, after=1, label="once", why="x")
        self.forget(self.due, "other")
        self.start_timer(self.due, 0.25, why="tea")
        self.stop_timer(self.due, "other")
        self.publish(Item("news"))
        self.publish({"any": "thing"}, "elsewhere")
        self.subscribe("weather")
        self.unsubscribe("traffic")
        self.answer(5, Item("late"))
        self.refuse(6, NotFound("gone"))
        self.stop()
        return self.key

    def due(self, why: str) -> None:
        self.items.append(Item(why, self.call.missed or 0))

    def refuses(self) -> None:
        raise NotFound("nobody hears this")

    @durable
    def wrong(self, how: str) -> None:
        if how == "argument":
            self.send(Box, "b").put(7)  # type: ignore[arg-type]  # pyright: ignore
        if how == "method":
            getattr(self.send(Box, "b"), "due")(why="")  # noqa: B009
        if how == "id":
            self.cast(Box, "").touch()
        if how == "ask":
            self.ask(Box, "b").peek()
        if how == "event":
            self.publish(5)
        if how == "message":
            self.send(Box, "b").put("x" * 300_000)
        if how == "plan":
            self.remind(self.due, after=1, why="ä" * 2048)
        if how == "label":
            self.start_timer(self.due, 1, "x" * 256, why="")
        if how == "often":
            self.remind(self.due, every=0.5, why="")
        if how == "news":
            self.publish("x" * 65_535, "news")
        if how == "topic":
            self.subscribe("x" * 256)

    @soon
    def wait(self) -> Item:
        self.waiting.append(self.call.number)
        return self.later()

    def on_start(self) -> None:
        self.subscribe("weather")

    def on_event(self, topic: str, event: Item) -> None:
        self.items.append(Item(f"{topic}: {event.name}", event.n))

    def on_given_up(self, kind: str, id: str, method: str, status: str, text: str) -> None:
        self.items.append(Item(f"{kind}/{id} {method} {status} {text}"))

    def view(self) -> int:
        return self.count

    @classmethod
    def upgrade(cls, state: dict[str, Any], version: int) -> dict[str, Any]:
        return {"count": state["total"] * version}


class Sign(Entity):
    text: str

    @durable
    def write(self, text: str) -> None:
        self.text = text

    def view(self) -> str:
        return self.text


class Slow(Entity):
    steps: int = 0

    @durable
    async def step(self, seconds: float) -> int:
        await asyncio.sleep(seconds)
        self.steps += 1
        return self.steps

    @durable
    async def count_of(self, box: str) -> int:
        one, two = await asyncio.gather(
            self.ask(Box, box, timeout=2).put("asked"), self.ask(Box, box).peek()
        )
        self.steps = one + two
        return self.steps

    @durable
    async def closed(self) -> None:
        await asyncio.sleep(0)
        raise GeneratorExit

    @durable
    async def cancelled(self) -> None:
        task = asyncio.create_task(asyncio.sleep(60))
        task.cancel()
        await task

    @durable(timeout=0.2)
    async def too_slow(self) -> None:
        self.steps = -1
        await asyncio.sleep(60)

    @durable(timeout=0.2)
    async def too_busy(self) -> None:
        self.steps = -1
        await asyncio.sleep(0)
        while True:
            pass

    @durable
    async def prompt(self) -> None:
        self.steps += 1

    @durable
    async def compute(self, file: str) -> None:
        while not os.path.exists(file):
            pass

    @durable
    def quick(self) -> int:
        self.steps += 1
        return self.steps


class Plain(Entity):
    n: int = 0

    @durable(timeout=0.2)
    def hang(self) -> None:
        self.n = -1
        while True:
            with suppress(Exception):
                time.sleep(0.01)

    @durable
    def wait_for(self, file: str) -> None:
        while not os.path.exists(file):
            time.sleep(0.01)

    @durable
    def add(self) -> int:
        self.n += 1
        return self.n

    @read
    def talk(self) -> None:
        print("prin", end="")
        print("ted")
        thread = Thread(target=print, args=["from a thread"])
        thread.start()
        thread.join()
        self.log.info("told %d", self.n)
        logging.getLogger("elsewhere").warning("warned")

    @read
    def big(self, mib: int) -> str:
        return "x" * (mib << 20)

    @read
    def abort(self) -> None:
        os.kill(os.getpid(), signal.SIGABRT)
