"""Kinds for test_frames.py."""

import asyncio
import os
from dataclasses import dataclass
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Any, cast

from troupe import Entity, NotFound, durable, read

EMPTY: list[str] = []


@dataclass
class Branch:
    below: "list[Branch | Leaf]"


@dataclass
class Leaf:
    leaf: "Branch | None"


class _Unprintable(Exception):
    def __str__(self) -> str:
        raise AttributeError


def _exception(how: str) -> BaseException:
    long = how * (20_000_000 // len(how))
    all = {"refusal": NotFound(cast(str, [long])), "long": ValueError(long), "text": _Unprintable()}
    return all.get(how, BaseException())


class Odd(Entity):
    anything: Any
    items: list[str]

    @durable
    def put(self, v: Any) -> Any:
        self.anything = v
        return v

    @durable
    def typed(
        self, v: float | Decimal | timedelta | datetime | bytes | dict[int, float] | Branch
    ) -> None: ...

    @durable
    def scale(self, v: float) -> None: ...

    @durable
    async def relay(self) -> Any:
        return await self.ask(Odd, "other").pair()

    @read
    def pair(self) -> Any:
        return 1, 2

    @read
    def tower(self) -> Any:
        tower: Any = ()
        for _ in range(150):
            tower = (tower,)
        return tower

    @read
    def pid(self) -> int:
        return os.getpid()

    @durable
    def clear(self) -> None:
        self.items = EMPTY

    @durable
    def add(self) -> int:
        self.items.append("x")
        return len(EMPTY)

    @durable
    def fail(self, how: str) -> None:
        raise _exception(how)

    @durable
    async def fail_later(self, how: str) -> None:
        raise _exception(how)

    @durable
    async def flood(self, each: int) -> None:
        await asyncio.gather(*(self.ask(Odd, id).put("x" * each) for id in "ab"))

    def on_event(self, topic: str, event: Any) -> None:
        self.anything = event
