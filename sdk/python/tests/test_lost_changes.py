"""A call fails, in every mode, if a change of its would be lost or would reach another caller."""

# ruff: noqa: RUF012  # mutable class attributes are the subject

import asyncio
import copy
import itertools
import json
import pickle
import threading
import unittest
from abc import ABC, abstractmethod
from collections import Counter, OrderedDict, UserList, defaultdict, deque
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from functools import cached_property
from types import MappingProxyType, SimpleNamespace
from typing import Any, ClassVar, Final, Protocol
from unittest.mock import Mock, patch

import packages  # noqa: F401
from pydantic import BaseModel

from troupe import (
    CallInfo,
    Entity,
    Index,
    Internal,
    InvalidArgument,
    Log,
    Table,
    current_call,
    durable,
    middleware,
    read,
)
from troupe.entity import kind_of
from troupe.faults import Mistake
from troupe.frames import invocations_of
from troupe.invocations import Invocations
from troupe.test import World


@dataclass
class Item:
    left: int = 1
    tags: list[str] = field(default_factory=list[str])

    notes = [1]

    @cached_property
    def double(self) -> int:
        return 2 * self.left


@dataclass(slots=True)
class Slotted:
    parts: list[int]


@dataclass(frozen=True)
class Plan:
    parts: list[int]


class Model(BaseModel):
    parts: list[int] = [1]


class Basket:
    def __init__(self) -> None:
        self.parts = [1]


async def mark(item: Item) -> None:
    await asyncio.sleep(1)
    item.left = 0


release = threading.Event()


def mark_in_thread(_: object) -> None:
    release.wait()


def evaluate(code: str, entity: Entity) -> Any:
    """Return a coroutine that runs statements, and returns their variable ``reply``."""
    names: dict[str, Any] = {**globals(), "self": entity}
    exec(f"async def run(reply=None):\n    {code}\n    return reply", names)  # noqa: S102
    return names["run"]()


class Mixin:
    mixed: Final = [1]


class Shop(Mixin, Entity):
    count: int
    cart: list[Item] = [Item()]
    numbers: list[int]
    groups: dict[str, set[int]] = {"a": {1}}
    pair: tuple[int, Slotted] = (1, Slotted([]))
    model: Model = Model()
    loose: Any = {"a": [{"b": []}]}
    items: Table[Item]
    lists: Table[list[int]]
    sold: Log[Item]

    total = 0
    recent = [1]
    nested = {"a": [{1}]}
    item = Item()
    shared: ClassVar[list[int]] = []
    others = (
        *(deque([1]), bytearray(1), Counter("a"), OrderedDict(a=1), defaultdict(list, a=[1])),
        *(UserList([1]), MappingProxyType({"a": [1]}), SimpleNamespace(parts=[1])),
        *(Slotted([1]), Plan([1]), Model(), Basket()),
    )
    lock = threading.Lock()

    @durable
    async def write(self, code: str) -> Any:
        return await evaluate(code, self)

    @read
    async def look(self, code: str) -> Any:
        return await evaluate(code, self)


GET = "item = await self.items.get('tea'); "
IN_PLACE = r"was changed in place.*`self.\w+.set\(.*copy"
LOST_ENTRIES = (
    GET + "item.left -= 1",
    GET + "item.tags.append('x')",
    GET + "item.left -= 1; self.items.set('other', item)",
    GET + "self.items.set('tea', item); item.left -= 1",
    "self.items.set('new', item := Item()); item.left -= 1",
    "self.sold.push(item := Item()); item.tags.append('x')",
    "(await self.lists.get('absent', [])).append(1)",
    "(await self.items.first(9))[1][1].left = 0",
    "(await self.sold.last(1))[0][1].tags.append('x')",
    "rows = await self.items.first(9); [r[1].tags.append('x') for r in rows]; self.items.set(*rows[0])",
)
SAVED_ENTRIES = (
    GET + "item.left -= 1; self.items.set('tea', item)",
    GET + "item.left -= 1; self.items.delete('tea')",
    GET + "self.items.clear(); item.left -= 1",
    GET + "item.left -= 1; self.delete()",
    GET + "copy.deepcopy(item).tags.append('x'); replace(item, left=0); item.double",
    "rows = await self.items.first(9); rows[1][1].left = 0; self.items.set(*rows[1])",
    "(await self.sold.last(1))[0][1].left = 0; self.sold.trim(self.sold.next)",
    "self.numbers.append(1); self.lists.set('a', self.numbers); self.numbers.clear()",
    "parts = []; [(parts.append(1), self.lists.set(key, parts)) for key in 'ab']",
)
CHANGED_FIELDS = (
    "self.count += 1",
    "del self.count",
    "self._cache = 1",
    "self.numbers.append(1)",
    "self.cart[0].left = 0",
    "self.cart[0].tags.append('x')",
    "self.groups['a'].add(2)",
    "self.groups['b'] = self.groups.pop('a')",
    "self.pair[1].parts.append(1)",
    "self.pair[1].parts = [1]",
    "self.model.parts.clear()",
    "self.loose['a'][0]['b'].append(1)",
)
CHANGED_CONSTANTS = (
    "type(self).total += 1",
    "Shop.fresh = 1",
    "del Shop.total",
    "Shop.cart[0].tags.append('x')",
    "self.recent.append(1)",
    "self.cart[0].notes.append(1)",
    "self.mixed.clear()",
    "self.nested['a'][0].add(2)",
    "self.item.left = 0",
    "self.numbers = self.recent; self.numbers += [1]",
    "self.others[0].rotate()",
    "self.others[1][0] = 1",
    "self.others[2].update('a')",
    "self.others[3].move_to_end('a')",
    "self.others[4]['b'].append(1)",
    "self.others[5].append(1)",
    "self.others[6]['a'].append(1)",
    "self.others[7].more = 1",
    *(f"self.others[{i}].parts.append(1)" for i in range(7, 12)),
)
USED_CONSTANTS = (
    "self.shared.append(1); Shop.shared = []",
    "self.numbers = self.recent; self.cart = [self.item]; self.loose = self.nested",
    "self.items.set('a', self.item); self.send(Shop, 'b').write(str(self.recent))",
    "self.recent.copy().append(1); (self.recent + [1]).pop(); self.others[0].copy().pop()",
    "copy.deepcopy(self.nested)['a'][0].add(2); copy.deepcopy(self.others[7:])[3].parts.pop()",
    "assert self.item == Item() == pickle.loads(pickle.dumps(self.item)); self.item.double",
    "assert json.dumps(self.recent) == repr(self.recent) == '[1]'",
    "assert self.others[2:5] == (Counter('a'), OrderedDict(a=1), {'a': [1]})",
    "self.lock.acquire(); self.lock.release(); Mixin.mixed.sort()",
)
LEFT_RUNNING = (
    "asyncio.create_task(mark(self.cart[0]))",
    "asyncio.gather(mark(self.cart[0]))",
    "asyncio.ensure_future(asyncio.wait_for(mark(self.cart[0]), 5)); await asyncio.sleep(0)",
    "asyncio.create_task(asyncio.to_thread(mark_in_thread, 1))",
    "asyncio.get_running_loop().call_later(1, self.numbers.append, 1)",
    "asyncio.create_task(asyncio.sleep(1)).add_done_callback(self.numbers.append)",
    "asyncio.get_running_loop().run_in_executor(None, mark_in_thread, self.cart[0])",
    "item = self.cart[0]; threading.Thread(target=lambda: mark_in_thread(item)).start()",
)
NOT_LEFT_RUNNING = (
    "await asyncio.gather(mark(self.cart[0]), mark(self.cart[0]))",
    "task = asyncio.create_task(mark(self.cart[0])); await asyncio.sleep(0); task.cancel()",
    "asyncio.create_task(asyncio.sleep(1))",
    "asyncio.get_running_loop().call_later(1, self.numbers.append, 1).cancel()",
    "threading.Thread(target=mark_in_thread, args=[copy.deepcopy(self.cart)]).start()",
)


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World(Shop)
        self.addCleanup(self.world.close)
        self.addCleanup(release.set)
        release.clear()
        self.ids = map(str, itertools.count())

    def shops(self, codes: tuple[str, ...]) -> Generator[tuple[Any, str]]:
        """Yield each code with a new shop, as production and then as development runs it."""
        for kind_of(Shop).strict, code in itertools.product((False, True), codes):
            shop: Any = self.world(Shop, next(self.ids))
            shop.write(
                "[self.items.set(k, Item()) for k in ('cake', 'tea')]; self.sold.push(Item())"
            )
            yield shop, code

    def check(self, method: str, codes: tuple[str, ...], error: str = "") -> None:
        for shop, code in self.shops(codes):
            with self.subTest(code):
                if error:
                    self.assertRaisesRegex(Internal, error, getattr(shop, method), code)
                else:
                    getattr(shop, method)(code)


class Changes(Case):
    def test_an_entry_that_is_changed_in_place(self) -> None:
        self.check("write", LOST_ENTRIES, IN_PLACE)
        self.check("write", SAVED_ENTRIES)
        self.check("look", (GET + "item.left -= 1",))

    def test_a_read_method_that_changes_a_field(self) -> None:
        self.check("look", CHANGED_FIELDS, "Shop.look is @read but changed `")
        self.check("look", ("self.cart[0].double; self.numbers = sorted(self.numbers)",))

    def test_a_read_method_is_compared_in_every_field_that_it_can_reach(self) -> None:
        def helper(entity: Any) -> None:
            entity.numbers.clear()

        for code in (
            "self.numbers.clear()",
            "n = 1; n and self.numbers.pop(n - 1)",
            "self.help()",
            "helper(self)",
            "other = self; other.numbers.clear()",
            "(lambda: self.numbers.clear())()",
            "vars(self)['numbers'].clear()",
            "self.__dict__['numbers'].clear()",
            "locals()['self'].numbers.clear()",
        ):
            names: dict[str, Any] = {"helper": helper}
            exec(f"def look(self): {code}", names)  # noqa: S102
            body = {"numbers": [1], "look": read(names["look"]), "help": helper}
            box: Any = type("Box", (Entity,), {"__annotations__": {"numbers": list[int]}, **body})
            with self.subTest(code), World(box) as world:
                self.assertRaisesRegex(Internal, "changed `numbers`", world(box, "a").look)

    def test_an_attribute_that_is_not_saved(self) -> None:
        codes = ("self._tries = 1", "self.total += 1", "self.shared = []")
        self.check("write", codes, "Shop has no field")

    def test_a_class_attribute(self) -> None:
        self.check("write", CHANGED_CONSTANTS, "is read-only, because")
        self.check("write", USED_CONSTANTS)
        with patch.object(Shop, "total", 7):
            self.assertEqual(
                [7, [1]], self.world(Shop, "a").look("reply = [self.total, self.recent]")
            )

    def test_work_that_is_left_running(self) -> None:
        self.check("write", LEFT_RUNNING, "Shop.write has ended while .* `self.start_task`")
        self.check("write", NOT_LEFT_RUNNING)

    def test_a_coroutine_that_is_not_awaited(self) -> None:
        dropped = (
            "mark(self.cart[0])",
            "assert mark(self.cart[0])",
            "self.ask(Shop, 'b').look('pass')",
        )
        self.check("write", dropped, "Shop.write has not awaited (mark|ask)")

    def test_a_read_method_that_deletes(self) -> None:
        self.check("look", ("self.delete()",), "cannot delete its entity")

    def test_a_missing_prefix_or_a_time_in_the_wrong_unit(self) -> None:
        shop: Any = self.world(Shop, "a")
        with self.assertRaisesRegex(InvalidArgument, "`prefix` must be a string, not None"):
            shop.look("await self.items.first(9, prefix=None)")
        for at in 60, timedelta(hours=1), datetime(1972, 1, 1, tzinfo=UTC), 1_900_000_000_000:
            with self.assertRaisesRegex(InvalidArgument, "not between 1973 .* after="):
                shop.write(f"import datetime; self.remind(self.write, at={at!r}, code='pass')")


RATES = {"eur": 1}


class Classes(unittest.TestCase):
    def test_what_cannot_be_protected_is_refused_when_the_class_loads(self) -> None:
        for text, body in (
            ("Box.tries is a slot", {"__slots__": ("tries",)}),
            ("Box.ids has a changing count", {"ids": itertools.count()}),
            (
                "Box.rates is also the module variable RATES",
                {"rates": RATES, "__module__": __name__},
            ),
            ("Box.renamed has no effect", {"renamed": {"n": "old"}, "__annotations__": {"n": int}}),
        ):
            with self.assertRaisesRegex(Mistake, text):
                kind_of(type("Box", (Entity,), body))

    def test_a_kind_can_have_abstract_bases(self) -> None:
        class Named(Protocol):
            def name(self) -> str: ...

        class Base(ABC):
            @abstractmethod
            def register(self) -> int: ...

        class Box(Base, Entity, Named):
            @durable
            def register(self) -> int:
                return 1

            def name(self) -> str:
                return ""

        self.assertRegex(kind_of(Box).where, r"test_lost_changes\.py:\d+")
        with World(Box) as world:
            self.assertEqual(1, world(Box, "a").register())

    def test_middleware_may_leave_a_task_running(self) -> None:
        tasks: list[asyncio.Task[None]] = []

        @contextmanager
        def report(_: CallInfo) -> Generator[None]:
            tasks.append(asyncio.create_task(mark(Item())))
            yield

        with World(Shop, middleware=middleware(around=report)) as world:
            world(Shop, "a").write("pass")
        self.assertEqual(1, len(tasks))


class Game(Entity, indexes={"all": Index(fields=["shown"])}):
    in_view: str = "None"
    in_index: str = "None"
    seen: list[int]

    @durable
    def show(self, in_view: str = "None", in_index: str = "None") -> None:
        self.in_view, self.in_index = in_view, in_index

    def view(self) -> str:
        return str(eval(self.in_view))

    @property
    def shown(self) -> str:
        return str(eval(self.in_index))


def results(state: object, *calls: tuple[str, object]) -> Any:
    """Return the results of one invocation of a Game."""
    sent: list[Any] = [[type, "show", request, 0, 1, {}] for type, request in calls]
    (invocation,) = invocations_of([[1, "game", "a", state, 0, False, sent, {}]])
    return json.loads(Invocations({"game": kind_of(Game)}, Mock(), Mock()).run(invocation))[1]


class SharedResults(unittest.TestCase):
    def test_a_view_or_an_index_cannot_see_the_caller(self) -> None:
        with World(Game) as world:
            game: Any = world(Game, "a", caller="ann")
            for code in "self.caller", "self.call", "self.key":
                with self.assertRaisesRegex(Internal, "use a @read method"):
                    game.show(in_view=code)
                [result] = results({}, ("call", {"in_index": code}))
                self.assertIn("use a @read method", result[4][0])
            info = "[(c := current_call()).caller.name, c.request, c.trace, self.id]"
            game.show(info, info)
            self.assertEqual("['', None, None, 'a']", world.view(game))
            self.assertEqual({"shown": world.view(game)}, world.query(Game, "all").rows[0].value)

    def test_a_view_that_always_asks_fails_neither_the_write_nor_the_start(self) -> None:
        with self.assertLogs("troupe"):
            start, write = results(
                {"in_view": "self.caller"}, ("start", None), ("call", {"in_view": "self.caller"})
            )
        self.assertEqual(["read", "durable"], [start[0], write[0]])
        self.assertEqual(["view_failed"] * 2, [start[3][0][0], write[3][0][0]])

    def test_the_next_call_does_not_save_what_a_view_has_changed(self) -> None:
        change = "call", {"in_view": "self.seen.append(1)"}
        self.assertEqual([], results(None, change, change)[1][2]["seen"])


_USED_BY_CODE = copy, pickle, replace, current_call
