"""An entity that outlives its call can be read, but not changed."""

import copy
import json
import unittest
from contextlib import suppress
from dataclasses import asdict, dataclass
from typing import Any
from unittest.mock import Mock

import packages  # noqa: F401
from pydantic import BaseModel

from troupe import Entity, NotFound, durable, read
from troupe.entity import kind_of
from troupe.frames import invocations_of
from troupe.invocations import Invocations
from troupe.test import World


@dataclass(slots=True)
class Slotted:
    parts: list[int]


@dataclass
class Item:
    parts: list[int]


class Model(BaseModel):
    n: int = 0


SHARED = Item([1])
kept: list[Any] = []


class Cart(Entity):
    total: int
    items: list[Item]
    by_name: dict[str, list[int]]
    tags: set[str]
    model: Model = Model()
    pair: tuple[int, Slotted] = (1, Slotted([]))

    @durable
    def keep(self, fail: bool = False) -> None:
        self.total += 1
        self.items.append(SHARED)
        self.by_name["a"] = [1]
        kept.append((self, self.send(Cart, "b")))
        if fail:
            raise NotFound("")

    @durable
    async def wait(self) -> None:
        self.keep()

    @read
    def look(self) -> None:
        kept.append((self, self.send(Cart, "b")))


WRITES = (
    "cart.total += 1",
    "del cart.total",
    "cart.items.append(None)",
    "cart.items[0].parts = []",
    "cart.items[0].parts.pop()",
    "cart.by_name['b'] = []",
    "cart.by_name['a'] += [2]",
    "cart.tags.add('a')",
    "cart.model.n = 2",
    "cart.pair[1].parts.append(1)",
    "cart.publish(1)",
    "cart.remind(cart.keep, after=1)",
    "cart.delete()",
    "other.keep()",
)


class Ended(unittest.TestCase):
    def setUp(self) -> None:
        kept.clear()

    def check_writes(self, entities: int) -> None:
        self.assertEqual(entities, len(kept))
        for cart, other in kept:
            for code in WRITES:
                with self.assertRaisesRegex(RuntimeError, "after its call ended", msg=code):
                    exec(code, {"cart": cart, "other": other})  # noqa: S102  # statements, one for each case

    def test_each_write_after_the_call_raises(self) -> None:
        with World(Cart) as world:
            cart: Any = world(Cart, "a")
            cart.keep()
            cart.wait()
            cart.look()
            with suppress(NotFound):
                cart.keep(fail=True)
            self.check_writes(4)
            self.assertEqual(2, world.state(cart).total)

    def test_in_an_invocation_of_several_calls(self) -> None:
        invocations = Invocations({"cart": kind_of(Cart)}, Mock(), Mock())
        calls = [["call", "keep", {"fail": fail}, 0, 1, {}] for fail in (True, False)]
        invocations.run(invocations_of([[1, "cart", "a", None, 0, False, calls]])[0])
        self.check_writes(2)

    def test_reads_keep_working(self) -> None:
        with World(Cart) as world:
            world(Cart, "a").keep()
        cart = kept[0][0]
        self.assertIsInstance(cart, Cart)
        self.assertEqual(("a", 1, [SHARED], Model()), (cart.id, cart.total, cart.items, cart.model))
        self.assertEqual('{"parts": [1]}', json.dumps(asdict(cart.items[0])))
        copy.deepcopy(cart.items)[0].parts.append(2)
        copy.copy(cart.items).clear()
        asdict(cart.items[0])["parts"].append(2)
        self.assertIs(list, type(SHARED.parts), "a constant of the module stays as it is")
