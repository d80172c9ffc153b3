"""The output of tasks in watches, and the mark on resent calls."""

import asyncio
import json
import unittest
from typing import Any

from client_mock import Asked, MockNode, Told
from test_client_watch import Topics, parts_of

from troupe import AsyncClient, PermissionDenied
from troupe.client import AsyncWatch
from troupe.client.outputs import Outputs
from troupe.client.rpc import Status


def told(attempt: int, start: int, items: str, **more: str) -> dict[str, Any]:
    task = {"name": "t", "label": "", "key": "k", "attempt": attempt}
    return {**task, "from": start, "items": list(items), **more}


def event(start: int, items: str) -> str:
    return json.dumps({"$task": told(1, start, items)})


async def shown(watch: AsyncWatch) -> object:
    news = await asyncio.wait_for(anext(watch), 120)
    return news.task.ended or "".join(news.task.output) if news.task else news.event


class Assembly(unittest.TestCase):
    def test_events_after_a_snapshot(self) -> None:
        for update, expected, rereads in [
            (told(2, 3, "d"), "abcd", False),
            (told(2, 2, "cd"), "abcd", False),
            (told(2, 0, "a"), None, False),
            (told(1, 3, "x"), None, False),
            (told(3, 1, ""), "a", False),
            (told(3, 1, "x"), None, True),
            (told(4, 1, ""), None, True),
            (told(4, 1, "x"), None, True),
            (told(2, 4, "x"), None, True),
            (told(2, 3, "", ended="ok"), "abc", False),
            (told(2, 9, "", ended="ok"), None, True),
        ]:
            outputs = Outputs()
            outputs.take_snapshot([told(2, 0, "abc")])[0][0].output.clear()
            task = outputs.take_event(update)
            self.assertEqual(expected, task and "".join(task.output), update)
            self.assertEqual(rereads, outputs.needs_snapshot, update)

    def test_an_end_with_missing_items_waits_for_a_snapshot(self) -> None:
        for end, snapshot, expected in [
            (told(2, 4, "", ended="ok"), [told(2, 0, "abcd", ended="ok")], ("abcd", "ok", 0)),
            (told(2, 9, "", ended="ok"), [], ("abc", "ok", -1)),
            (told(3, 2, "", ended="ok"), [], ("", "ok", -1)),
        ]:
            outputs = Outputs()
            outputs.take_snapshot([told(2, 0, "abc")])
            outputs.take_event(end)
            [(task, missed)] = outputs.take_snapshot(snapshot)
            self.assertEqual(expected, ("".join(task.output), task.ended, missed))
            self.assertEqual([], outputs.keys)

    def test_only_a_higher_attempt_follows_the_end(self) -> None:
        outputs = Outputs()
        outputs.take_event(told(1, 0, "a", ended="failed"))
        self.assertIsNone(outputs.take_event(told(1, 0, "a")))
        self.assertIsNotNone(outputs.take_event(told(2, 0, "a")))


class Watches(unittest.IsolatedAsyncioTestCase):
    async def test_gaps_are_filled_from_snapshots(self) -> None:
        topics, snapshot = Topics(), Told({"tasks": [told(1, 0, "a")]})
        failures = [Told(status=Status.UNAVAILABLE)]

        async def answer(call: Asked) -> Told:
            if (call.kind, call.id, call.method) != ("chat", "a:b", "$output"):
                return await topics(call)
            return failures.pop() if failures else snapshot

        async with (
            MockNode(answer) as node,
            AsyncClient(node.address, timeout=120) as troupe,
            troupe.watch("chat:a:b") as plain,
            troupe.watch("chat:a:b", tasks=True) as watch,
        ):
            self.assertEqual("a", await shown(watch))
            snapshot = Told({"tasks": [told(1, 0, "abcd")]})
            await topics.publish("chat:a:b", event(1, "b"), '{"$task":0}', event(3, "d"), "7")
            self.assertEqual(["ab", None, 7, "abcd"], [await shown(watch) for _ in range(4)])
            self.assertEqual(7, await shown(plain))
            snapshot, topics.forgotten["chat:a:b"] = Told({"tasks": []}), 5
            await topics.publish("chat:a:b", "8")
            self.assertEqual([None, "unknown"], [await shown(watch) for _ in range(2)])

            snapshot = Told(status=Status.NOT_FOUND)
            await topics.publish("chat:a:b", "9")
            self.assertEqual(9, await shown(troupe.watch("chat:a:b", after="5", tasks=True)))
            snapshot = Told(status=Status.PERMISSION_DENIED)
            with self.assertRaises(PermissionDenied):
                await shown(troupe.watch("chat:a:b", tasks=True))

    async def test_a_watch_that_resumes_after_the_end_hears_it(self) -> None:
        topics = Topics()
        end = json.dumps({"$task": told(1, 2, "", ended="ok")})
        await topics.publish("chat:a", event(0, "a"), event(1, "b"), end)

        async def answer(call: Asked) -> Told:
            return Told({"tasks": []}) if call.method == "$output" else await topics(call)

        async with MockNode(answer) as node, AsyncClient(node.address, timeout=120) as troupe:
            news = await asyncio.wait_for(anext(troupe.watch("chat:a", after="1", tasks=True)), 120)
        assert news.task
        self.assertEqual(("ok", [], -1), (news.task.ended, news.task.output, news.missed))

    async def test_a_task_that_ended_during_a_gap_has_its_whole_output(self) -> None:
        topics, task = Topics(), told(1, 0, "a")

        async def answer(call: Asked) -> Told:
            if call.method != "$output":
                return await topics(call)
            is_listed = "ended" not in task or "k" in json.loads(call.payload)["keys"]
            return Told({"tasks": [task] if is_listed else []})

        async with MockNode(answer) as node, AsyncClient(node.address, timeout=120) as troupe:
            watch = troupe.watch("chat:a", tasks=True)
            self.assertEqual("a", await shown(watch))
            task, topics.forgotten["chat:a"] = told(2, 0, "xyz", ended="ok"), 1
            await topics.publish("chat:a", "7")
            self.assertIsNone(await shown(watch))
            news = await asyncio.wait_for(anext(watch), 120)
        assert news.task
        self.assertEqual(("ok", list("xyz"), 0), (news.task.ended, news.task.output, news.missed))

    async def test_an_unreadable_event_is_a_gap(self) -> None:
        topics = Topics()
        async with MockNode(topics) as node, AsyncClient(node.address, timeout=120) as troupe:
            watch = troupe.watch("news", after="0")
            await topics.publish("news", "{", "7")
            heard = [await asyncio.wait_for(anext(watch), 120) for _ in range(2)]
        self.assertEqual([(None, -1), (7, 0)], [(news.event, news.missed) for news in heard])

    async def test_closing_a_watch_ends_its_poll_at_the_node(self) -> None:
        topics, waits = Topics(), asyncio.Event()
        left: asyncio.Queue[str] = asyncio.Queue()

        async def answer(call: Asked) -> Told:
            [watch] = parts_of(call.payload, 1)
            if parts_of(call.payload, 4):
                left.put_nowait(parts_of(watch, 1)[0].decode())
            elif any(parts_of(watch, 2)):
                waits.set()
            return await topics(call)

        async with MockNode(answer) as node, AsyncClient(node.address, timeout=120) as troupe:
            async with troupe.watch("room:a"):
                await asyncio.wait_for(waits.wait(), 120)
            self.assertEqual("room:a", await asyncio.wait_for(left.get(), 120))

    async def test_a_resent_call_is_marked(self) -> None:
        async def answer(call: Asked) -> Told:
            return Told() if call.again else Told(status=Status.UNKNOWN)

        async with MockNode(answer) as node, AsyncClient(node.address, timeout=120) as troupe:
            await troupe.call("a/1", "pay")
            self.assertFalse(node.requests[0].calls[0].again)
