"""The calls of one invocation share their round trips to the node."""

import asyncio
import json
import unittest
from typing import Any
from unittest.mock import Mock

from troupe import Entity, Log, Table, Unavailable, durable, read
from troupe.entity import kind_of
from troupe.frames import invocations_of, page_of
from troupe.invocations import Invocations


class Chat(Entity, version=1):
    seen: Table[int]
    lines: Log[Any]
    lists: Table[Any]

    @classmethod
    def upgrade_entry(cls, name: str, value: Any, version: int) -> Any:
        raise AssertionError(f"a current entry was taken for one of version {version}")

    @durable
    async def say(self, text: str, id: Any) -> str:
        if text == "skip" or await self.seen.has(id):
            return "old"
        self.seen.set(id, 1)
        return "new"

    @read
    async def line(self, seq: Any) -> bool:
        return await self.lines.has(seq)

    @read
    async def page(self) -> Any:
        [(_, value)] = await self.lines.last(1)
        value["likes"] += 1
        return value["likes"]

    @read
    async def grow(self) -> Any:
        value: Any = await self.lists.get("list")
        value.append(1)
        return len(value)

    @read
    async def large(self) -> list[int]:
        return [seq for seq, _ in await self.lines.last(2)]

    @read
    async def twice(self) -> None:
        await self.lines.last(1)
        await self.lines.last(1)

    @read
    async def pair(self, a: str, b: str, c: str) -> None:
        await asyncio.gather(*map(self.seen.has, (a, b, c)))

    @read
    async def many(self, a: str, b: str, c: str, d: str, e: str) -> None:
        for key in (a, b, c, d, e):
            await self.seen.has(key)


class Prefetch(unittest.TestCase):
    def setUp(self) -> None:
        self.loop = asyncio.new_event_loop()
        self.addCleanup(self.loop.close)
        self.trips: list[list[Any]] = []
        self.open: list[tuple[list[Any], Any]] = []
        self.futures: list[Any] = []
        self.is_down = True
        self.invocations = Invocations(
            {"chat": kind_of(Chat)}, Mock(), lambda _, work: work, self.send
        )

    def send(self, _: int, request: list[Any]) -> Any:
        if not self.open:
            self.loop.call_soon(self.answer)
        self.futures.append(self.loop.create_future())
        self.open.append((request, self.futures[-1]))
        return self.futures[-1]

    def answer(self) -> None:
        """Answer all open reads. The first read of "down" fails, and "slow" gets no answer."""
        self.trips.append([request[1] for request, _ in self.open])
        for (name, key, *rest), future in self.open:
            entries: Any = [[key, [], 1]] if key in ("stored", "list") else []
            if key == "down" and self.is_down:
                self.is_down = False
                future.set_exception(Unavailable("down"))
            elif name == "lines" and rest:  # a page has room for one line
                before, limit, _ = rest
                entries = [[before - 1, {"likes": 0}, 1]]
                future.set_result(page_of({"entries": entries, "truncated": limit > 1}))
            elif key != "slow":
                future.set_result(page_of({"entries": entries}))
        self.open = []

    def invoke(self, method: str, *requests: Any) -> list[Any]:
        calls: Any = [["call", method, request, 0, 1, {}] for request in requests]
        invocation = invocations_of([[1, "chat", "a", None, 0, False, calls, {"lines": [1, 5]}]])[0]
        results = json.loads(
            self.loop.run_until_complete(self.invocations.run_side_by_side(invocation))
        )[1]
        return [result[1] for result in results]

    def say(self, *ids: Any) -> list[Any]:
        return self.invoke("say", *[{"text": "hi", "id": id} for id in ids])

    def test_the_keys_in_later_requests_are_read_with_the_first_one(self) -> None:
        replies = self.say("a", "stored", "b", "a", "b")
        self.assertEqual(["new", "old", "new", "old", "old"], replies)
        self.assertEqual([["a", "stored", "b"]], self.trips)

    def test_an_invalid_key_is_not_sent_and_fails_only_its_own_call(self) -> None:
        replies = self.say("a", 7, "x" * 513, [], None, "b")
        self.assertEqual(["new", "INVALID_ARGUMENT", "new"], [*replies[:2], replies[-1]])
        self.invoke("line", *[{"seq": seq} for seq in (2, -1, 1.5, 10**30, "2", True, 3, 2)])
        self.assertEqual([["a", "b"], [2, 3]], self.trips)

    def test_an_early_read_that_has_failed_is_repeated(self) -> None:
        self.assertEqual(["new", "new"], self.say("a", "down"))
        self.assertEqual([["a", "down"], ["down"]], self.trips)

    def test_an_early_read_that_no_call_needs_is_abandoned(self) -> None:
        self.invoke("say", {"text": "hi", "id": "a"}, {"text": "skip", "id": "slow"})
        self.assertEqual([False, True], [future.cancelled() for future in self.futures])

    def test_equal_reads_are_sent_once_and_each_call_gets_its_own_copy(self) -> None:
        self.assertEqual([1, 1, 1], self.invoke("page", None, None, None))
        self.assertEqual(1, len(self.futures))
        self.assertEqual([1, 1, 1], self.invoke("grow", None, None, None))
        self.assertEqual(2, len(self.futures))

    def test_each_call_reads_on_after_a_truncated_result(self) -> None:
        self.assertEqual([[3, 4], [3, 4]], self.invoke("large", None, None))
        self.assertEqual(2, len(self.futures))

    def test_only_the_first_reads_of_a_call_are_repeated_for_later_calls(self) -> None:
        self.invoke("many", *[{name: prefix + name for name in "abcde"} for prefix in "xy"])
        self.assertEqual([2, 2, 2, 2, 1, 1], [len(keys) for keys in self.trips])

    def test_a_call_that_repeats_its_read_waits_for_the_node(self) -> None:
        self.invoke("twice", None, None)
        self.assertEqual(3, len(self.trips))

    def test_a_worker_has_a_limited_number_of_early_reads(self) -> None:
        self.invoke("say", {"text": "hi", "id": "a"}, {"text": "skip", "id": "unused"})
        for _ in range(2):
            self.trips.clear()
            self.invoke("pair", *[{name: f"{name}{i}" for name in "abc"} for i in range(64)])
            self.assertEqual(3 + 128, len(self.trips[0]))
