"""Watching topics, on a node that keeps events as a test says."""

from __future__ import annotations

import asyncio
import contextlib
import unittest
from collections import defaultdict
from typing import Any
from unittest import mock

from client_mock import Asked, MockNode, Told

from troupe import errors
from troupe.client import AsyncClient, AsyncWatch, News, rpc, watching
from troupe.client.rpc import Status


def parts_of(message: bytes, field: int) -> list[Any]:
    return [value for number, value in rpc.read_fields(message) if number == field]


class Topics:
    """Keeps events of topics. A token is the number of those that were before it."""

    def __init__(self) -> None:
        self.events: dict[str, list[str]] = defaultdict(list)
        self.forgotten: dict[str, int] = defaultdict(int)
        self.views: dict[str, str] = {}
        self.forbidden: set[str] = set()
        self.counts_missed = True
        self.why_waiting = b""
        self.changed = asyncio.Event()
        self.polls: list[list[str]] = []

    async def publish(self, topic: str, *events: str) -> None:
        self.events[topic] += events
        self.changed.set()
        self.changed = asyncio.Event()
        await asyncio.sleep(0)

    def news(self, topic: str, token: str, latest: bool) -> bytes:
        events, begins = self.events[topic], not token
        at = len(events) if begins else int(token)
        forgotten = max(0, self.forgotten[topic] - at)
        if forgotten:
            at = len(events)
        if not begins and not forgotten and at == len(events):
            return b""
        missed = forgotten
        if latest and len(events) - at > 1:
            missed = len(events) - 1 - at
            at = len(events) - 1
        told = [
            rpc.put_bytes(3, rpc.put_bytes(1, b"%d" % (i + 1)) + rpc.put_bytes(3, text.encode()))
            for i, text in enumerate(events[at:], at)
        ]
        resync = begins or bool(forgotten)
        view = self.views.get(topic) if resync else None
        return b"".join(
            (
                rpc.put_bytes(1, topic.encode()),
                rpc.put_bytes(2, b"%d" % len(events)),
                *told,
                rpc.put_number(4, resync),
                rpc.put_number(5, missed if self.counts_missed else 0),
                rpc.put_number(6, view is not None),
                rpc.put_bytes(8, (view or "").encode()),
                rpc.put_bytes(13, self.why_waiting),
            )
        )

    async def __call__(self, call: Asked) -> Told:
        if call.method == "publish":
            await self.publish(call.id, call.arguments)
            return Told()
        watches: list[dict[int, Any]] = [
            dict(rpc.read_fields(watch)) for watch in parts_of(call.payload, 1)
        ]
        (wait_ms,) = parts_of(call.payload, 2)
        wanted = [(w[1].decode(), w.get(2, b"").decode(), bool(w.get(3, 0))) for w in watches]
        self.polls.append([topic for topic, _, _ in wanted])
        if not self.forbidden.isdisjoint(self.polls[-1]):
            return Told(status=Status.PERMISSION_DENIED, message="not for you")

        end = asyncio.get_running_loop().time() + wait_ms / 1000
        while not (told := [news for watch in wanted if (news := self.news(*watch))]):
            left = end - asyncio.get_running_loop().time()
            try:
                await asyncio.wait_for(self.changed.wait(), left)
            except TimeoutError:
                break
        return Told(payload=b"".join(rpc.put_bytes(1, news) for news in told))


async def take(watch: AsyncWatch, count: int) -> list[News]:
    return [await asyncio.wait_for(anext(watch), 10) for _ in range(count)]


class Watches(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        self.topics = Topics()
        stack = contextlib.AsyncExitStack()
        self.addAsyncCleanup(stack.aclose)
        self.node = await stack.enter_async_context(MockNode(self.topics))
        self.troupe = await stack.enter_async_context(AsyncClient(self.node.address))

    async def test_events_come_in_order(self) -> None:
        async with self.troupe.watch("chat") as watch:
            for i in range(100):
                await self.topics.publish("chat", str(i))
            self.assertEqual([news.event for news in await take(watch, 100)], list(range(100)))

    async def test_a_query_prefix_without_an_index_is_an_ordinary_topic(self) -> None:
        async with self.troupe.watch("$query/42") as watch:
            await self.topics.publish("$query/42", "7")
            self.assertEqual([news.event for news in await take(watch, 1)], [7])

    async def test_a_live_query_reports_why_it_waits(self) -> None:
        self.topics.why_waiting = b"building"
        give_up = mock.Mock(side_effect=LookupError)
        async with self.troupe.watch_query("gig", "all", on_waiting=give_up) as pages:
            with self.assertRaises(LookupError):
                await asyncio.wait_for(anext(pages), 60)
        give_up.assert_called_once_with("building")

    async def test_what_the_entity_shows_comes_first(self) -> None:
        self.topics.views["chat:a"] = '{"lines": 1}'
        async with self.troupe.watch("chat:a") as watch:
            await self.topics.publish("chat:a", "2")
            first, second = await take(watch, 2)
        self.assertEqual((first.now, first.event, first.missed), ({"lines": 1}, None, 0))
        self.assertEqual((second.now, second.event, second.token), (None, 2, "1"))

    async def test_it_goes_on_where_it_was(self) -> None:
        await self.topics.publish("chat", "1", "2", "3")
        async with self.troupe.watch("chat", after="1") as watch:
            self.assertEqual([news.event for news in await take(watch, 2)], [2, 3])
            self.node.kill()
            await self.topics.publish("chat", "4")
            await self.node.start()
            self.assertEqual([news.event for news in await take(watch, 1)], [4])

    async def test_missing_events_are_noticed(self) -> None:
        self.topics.views["chat"] = "12"
        await self.topics.publish("chat", "1", "2", "3")
        self.topics.forgotten["chat"] = 2
        async with self.troupe.watch("chat", after="1") as watch:
            (news,) = await take(watch, 1)
        self.assertEqual((news.now, news.event, news.missed), (12, None, 1))

    async def test_a_gap_of_unknown_size_is_reported(self) -> None:
        await self.topics.publish("chat", "1", "2", "3")
        self.topics.forgotten["chat"] = 2
        self.topics.counts_missed = False  # as after a change of the topic's owner
        async with self.troupe.watch("chat", after="1") as watch:
            (news,) = await take(watch, 1)
        self.assertEqual((news.event, news.missed), (None, -1))

    async def test_an_unreadable_view_is_a_gap(self) -> None:
        self.topics.views["chat:a"] = "{"
        async with self.troupe.watch("chat:a") as watch:
            (news,) = await take(watch, 1)
        self.assertEqual((news.now, news.missed), (None, -1))

    async def test_only_the_latest_event(self) -> None:
        await self.topics.publish("price", "1", "2", "3")
        async with self.troupe.watch("price", after="0", latest=True) as watch:
            (news,) = await take(watch, 1)
        self.assertEqual((news.event, news.missed), (3, 2))

    async def test_many_watches_share_polls(self) -> None:
        asyncio.get_running_loop().set_debug(False)  # which makes this ten times as slow
        watches = [self.troupe.watch(f"t{i % 200}") for i in range(400)]
        while len(self.topics.polls) < 8:
            await asyncio.sleep(0.001)
        self.assertEqual([len(poll) for poll in self.topics.polls], [64, 64, 64, 8] * 2)
        for i in range(200):
            await self.topics.publish(f"t{i}", str(i))
        told = [(await take(watch, 1))[0].event for watch in watches]
        self.assertEqual(told, [i % 200 for i in range(400)])
        self.assertLess(sum(map(len, self.topics.polls)), 200 * 64)

    async def test_a_busy_topic_leaves_the_others_alone(self) -> None:
        quiet = [self.troupe.watch(f"quiet{i}") for i in range(100)]
        async with self.troupe.watch("busy") as busy:
            for i in range(50):
                await self.topics.publish("busy", str(i))
                await take(busy, 1)
        self.assertLess(sum(len(poll) > 1 for poll in self.topics.polls), 25)
        for watch in quiet:
            watch.close()

    async def test_who_is_refused_takes_nobody_along(self) -> None:
        self.topics.forbidden.add("secret")
        news, secret = self.troupe.watch("news"), self.troupe.watch("secret")
        with self.assertRaisesRegex(errors.PermissionDenied, "not for you"):
            await take(secret, 1)
        with self.assertRaises(StopAsyncIteration):
            await take(secret, 1)
        await asyncio.sleep(0)
        await self.topics.publish("news", "1")
        self.assertEqual((await take(news, 1))[0].event, 1)

    async def test_who_was_refused_with_others_is_polled_as_before(self) -> None:
        self.topics.forbidden.add("secret")
        news = self.troupe.watch("news", after="0")
        with self.assertRaises(errors.PermissionDenied):
            await take(self.troupe.watch("secret", after="0"), 1)
        before = len(self.topics.polls)
        await asyncio.sleep(1.5)
        self.assertLessEqual(len(self.topics.polls), before + 3)
        news.close()

    async def test_it_ends_when_it_or_the_client_is_closed(self) -> None:
        first, second = self.troupe.watch("a"), self.troupe.watch("b")
        tasks = [asyncio.create_task(take(watch, 1)) for watch in (first, second)]
        await asyncio.sleep(0.01)
        first.close()
        with self.assertRaises(StopAsyncIteration):
            await tasks[0]
        await self.troupe.close()
        with self.assertRaises(StopAsyncIteration):
            await tasks[1]

    async def test_a_watch_that_is_dropped_ends(self) -> None:
        await self.topics.publish("a", "1")
        async for news in self.troupe.watch("a", after="0"):
            self.assertEqual(news.event, 1)
            break
        async with self.troupe.watch("b"):
            polls = [poll for poll in self.topics.polls if "a" in poll]
            await self.topics.publish("a", "2")
            await self.topics.publish("a", "3")
            self.assertEqual([poll for poll in self.topics.polls if "a" in poll], polls)

    async def test_who_does_not_read_is_not_polled(self) -> None:
        with mock.patch.object(watching, "UNREAD_MAX", 10):
            async with self.troupe.watch("chat") as watch:
                for i in range(100):
                    await self.topics.publish("chat", str(i))
                    await asyncio.sleep(0.001)
                self.assertLess(len(self.topics.polls), 20)
                self.assertEqual([news.event for news in await take(watch, 100)], list(range(100)))


if __name__ == "__main__":
    unittest.main()
