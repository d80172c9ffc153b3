"""Invocations with several calls, against a node that shows the entries from before them."""

import asyncio
import json
import random
import unittest
from collections.abc import Awaitable, Callable
from copy import deepcopy
from typing import Any
from unittest.mock import Mock, patch

from troupe import Entity, Log, NotFound, Table, Unavailable, durable
from troupe.entity import kind_of
from troupe.frames import Invocation, invocations_of, page_of
from troupe.invocations import Invocations

KEYS = ["", "\0", "a", "a\0", "ab", "b", '"', "é", "\uffff", "😀"]
scripts: list[Callable[[Any], Awaitable[Any]]] = []


class Box(Entity):
    table: Table[int]
    lines: Log[int]

    @durable
    async def run(self) -> Any:
        return await scripts.pop(0)(self)

    @durable
    def push(self) -> int:
        return self.lines.push(0)

    def on_watch(self, user: str) -> None:
        self.lines.push(0)
        assert user != "bad"


def select(entries: dict[Any, int], after: Any, before: Any) -> list[tuple[Any, int]]:
    def order(key: Any) -> Any:
        return key.encode() if isinstance(key, str) else key

    return [
        (key, entries[key])
        for key in sorted(entries, key=order)
        if (after is None or order(key) > order(after))
        and (before is None or order(key) < order(before))
    ]


class Model:
    def __init__(self) -> None:
        self.entries: dict[str, dict[Any, int]] = {"table": {}, "lines": {}}
        self.first = self.next = 1

    def apply(self, effect: str, name: str, key: Any = None, value: int = 0) -> None:
        if effect == "put":
            self.entries[name][key] = value
            self.next += key == self.next
        elif effect == "remove":
            self.entries[name].pop(key, None)
        elif name == "table":
            self.entries[name] = {}
        else:
            self.first = self.next if key is None else max(self.first, min(key, self.next))
            self.entries[name] = dict(select(self.entries[name], self.first - 1, None))


class MergedReads(unittest.TestCase):
    def setUp(self) -> None:
        self.node, self.expected = Model(), Model()
        self.random = random.Random(1)
        self.read = Mock(side_effect=self.answer)
        self.invocations = Invocations(
            {"box": kind_of(Box)}, Mock(), lambda _, work: work, self.read
        )
        self.loop = asyncio.new_event_loop()
        self.addCleanup(self.loop.close)

    def answer(self, _: int, request: list[Any]) -> Any:
        entries = self.node.entries[request[0]]
        found = [pair for pair in entries.items() if pair[0] == request[1]]
        if len(request) > 2:
            after, before, limit, reverse = request[1:]
            found = select(entries, after, before)[:: -1 if reverse else 1][:limit]
        most = self.random.choice((1, 2, 1000))
        page = {"entries": [[*pair, 0] for pair in found[:most]], "truncated": len(found) > most}
        future = self.loop.create_future()
        self.loop.call_soon(future.set_result, page_of(page))
        return future

    def invocation(self, *calls: tuple[str, str, Any]) -> Invocation:
        bounds = {"lines": [self.node.first, self.node.next]}
        given = [[*call, 0, 1, {"joins": True}] for call in calls]
        return invocations_of([[1, "box", "a", None, 0, False, given, bounds]])[0]

    def invoke(self, *calls: Callable[[Any], Awaitable[Any]]) -> Any:
        scripts[:] = calls
        work = self.invocations.run_side_by_side(
            self.invocation(*[("call", "run", None)] * len(calls))
        )
        return json.loads(self.loop.run_until_complete(work))[1]

    async def step(self, box: Any) -> None:
        pick, model = self.random.choice, self.expected
        name = pick(("table", "lines"))
        real, entries = getattr(box, name), model.entries[name]
        keys: Any = KEYS if name == "table" else range(model.first - 2, model.next + 2)
        key, dice = pick(keys), self.random.randrange(100)
        if dice < 40:
            if name == "lines" and (dice < 30 or not model.first <= key <= model.next):
                key = model.next
                self.assertEqual(key, real.push(dice))
            else:
                real.set(key, dice)
            model.apply("put", name, key, dice)
        elif dice < 55:
            real.delete(key)
            model.apply("remove", name, key)
        elif dice < 56:
            real.clear()
            model.apply("clear", name)
        elif dice < 59 and name == "lines":
            real.trim(key)
            model.apply("trim", name, key)
        elif dice < 70:
            self.assertEqual(entries.get(key), await real.get(key))
        else:
            n, after, before = pick((1, 2, 3, 9)), pick((None, key)), pick((None, pick(keys)))
            found = select(entries, after, before)
            read, wanted = pick(((real.first, found[:n]), (real.last, found[-n:])))
            self.assertEqual(wanted, await read(n, after=after, before=before))

    def test_random_calls_match_a_model(self) -> None:
        async def call(box: Box) -> None:
            before = deepcopy(self.expected)
            await asyncio.gather(*(self.step(box) for _ in range(8)))
            dice = self.random.randrange(50)
            if dice < 12:
                self.expected = before
                raise NotFound
            if dice == 12:
                self.expected = Model()
                box.delete()

        for _ in range(400):
            for result in self.invoke(call, call, call):
                self.assertNotEqual("failed", result[0], result)
                if result[0] == "delete":
                    self.node = Model()
                for effect in result[3] if result[0] == "durable" else ():
                    self.node.apply(*effect)
            self.assertEqual(vars(self.expected), vars(self.node))

    def test_own_writes_need_no_node(self) -> None:
        async def call(box: Box) -> Any:
            box.table.set("a", box.lines.push(7))
            return str([await box.table.get("a"), await box.lines.last(1), await box.lines.has(3)])

        self.node.apply("put", "lines", 1)
        self.assertEqual("[2, [(2, 7)], False]", self.invoke(call)[0][1])
        self.read.assert_not_called()

    def test_a_key_counts_once_toward_the_limit_of_a_call(self) -> None:
        def write(keys: str) -> Any:
            return lambda box: asyncio.sleep(0, [box.table.set(key, 1) for key in keys])

        with patch("troupe.limits.ENTRIES_WRITE_BYTES_MAX", 100):
            results = self.invoke(write("aaa"), write("ab"), write("ab"))
        self.assertEqual(["durable", "refused", "refused"], [result[0] for result in results])

    def test_an_outage_reaches_the_caller(self) -> None:
        self.read.side_effect = Unavailable("down")
        self.assertEqual(
            [["refused", "UNAVAILABLE", "down", {}]], self.invoke(lambda b: b.table.has(""))
        )

    def test_abandoned_work_cannot_affect_the_next_call(self) -> None:
        tasks: list[Any] = []
        resume = asyncio.Event()

        async def late(box: Box) -> None:
            await resume.wait()
            box.lines.push(1)

        async def first(box: Box) -> None:
            tasks.extend((asyncio.create_task(late(box)), asyncio.create_task(box.table.get(""))))
            await asyncio.sleep(0)

        async def second(_: Box) -> None:
            resume.set()
            await asyncio.wait(tasks)

        self.read.side_effect = lambda *_: self.loop.create_future()
        with self.assertLogs("troupe"):
            abandoned, following = self.invoke(first, second)
        self.assertRegex(abandoned[1], "late .* still runs")
        self.assertEqual(["durable", None, {}, []], following)
        for task in tasks:
            self.assertRaisesRegex(RuntimeError, "after its call ended", task.result)

    def test_batches_and_failed_hooks_count_correctly(self) -> None:
        watch = ("watchers", "", {"users": ["ann", "bad", "cat"], "partial": False, "table": False})
        invocation = self.invocation(watch, *[("call", "push", None)] * 2)
        with self.assertLogs("troupe"), patch("troupe.batches.perf_counter", return_value=0):
            results = json.loads(self.invocations.run(invocation))[1]
        self.assertEqual(["durable", "batched", "durable"], [result[0] for result in results])
        self.assertEqual([1, 2, 3, 4], [e[2] for r in results for e in r[-1] if e[0] == "put"])
