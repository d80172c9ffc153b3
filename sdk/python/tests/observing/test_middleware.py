"""Middleware and ``current_call``, without a provider. tests/integration/observability has the spans."""

import asyncio
import logging
import os
import sys
import time
import unittest
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from typing import Any, NoReturn
from unittest.mock import patch

from node import Node

from troupe import (
    BlockingTask,
    Caller,
    CallInfo,
    Entity,
    Middleware,
    NotFound,
    Outcome,
    PermissionDenied,
    Policy,
    Refused,
    Task,
    current_call,
    durable,
    middleware,
    task,
)
from troupe.observing.api import layers_of
from troupe.test import World

TRACE = f"00-{'a' * 32}-{'b' * 16}-01"
scope = ContextVar("scope", default="")
seen: list[CallInfo] = []
failures: list[str] = []


@contextmanager
def record(call: CallInfo) -> Iterator[None]:
    seen.append(call)
    token = scope.set(call.method)
    try:
        yield
    finally:
        scope.reset(token)


def report(error: BaseException, _: CallInfo) -> None:
    failures.append(f"{scope.get()} {type(error).__name__}")


any_name = middleware(around=record, failed=report)


@task(attempts=1, timeout=1)
async def job(t: Task, how: str) -> None:
    await asyncio.sleep(2 if how == "hang" else 0)
    if how == "throw":
        raise KeyError("bug")


@task(attempts=1)
def blocking(t: BlockingTask) -> None:
    assert (call := current_call()) and call.method == "blocking"
    raise KeyError("bug")


class Box(Entity):
    n: int

    @durable
    def add(self, how: str = "") -> Any:
        self.n += 1
        if how == "throw":
            raise KeyError("bug")
        if how == "refuse":
            raise NotFound("no")
        if how == "trace":
            return (call := current_call()) and call.trace
        return object() if how == "unwritable" else self.n

    @durable(timeout=1)
    async def wait(self, how: str = "") -> Any:
        async def inner() -> Any:
            await asyncio.sleep(2 if how == "hang" else 0)
            return self.add(how)

        return await asyncio.create_task(inner())

    @durable(timeout=0.1)
    def block(self) -> None:
        logging.basicConfig(stream=sys.stderr, force=True)
        time.sleep(60)

    @durable
    def linger(self) -> None:
        self.cast(Box, "b").wait("hang")

    @durable
    def say(self) -> None:
        print(failures)

    @durable
    async def spread(self) -> None:
        await self.ask(Box, "a").add()
        self.cast(Box, "b").add()
        self.send(Box, "c").add()
        self.start_timer(self.ring, after=0.01)
        self.remind(self.ring, after=0.02)
        self.work("ok")

    @durable
    def work(self, how: str) -> None:
        if how == "block":
            self.start_task(blocking, done=self.finish)
        else:
            self.start_task(job, done=self.finish, how=how)

    def ring(self) -> None:
        if self.call.due:
            self.also(Box, "d").add()

    def finish(self, outcome: Outcome) -> None:
        pass


class Hooked(Box, version=1):
    @classmethod
    def upgrade(cls, state: dict[str, Any], version: int) -> dict[str, Any]:
        return state

    def on_start(self) -> None:
        self.subscribe("news")

    def on_event(self, topic: str, event: Any) -> None:
        pass

    def on_taken(self) -> None:
        pass

    def on_watch(self, user: str) -> None:
        pass


class Guarded(Box, access=Policy(roles="roles", calls={"add": "ann"})):
    def roles(self, caller: Caller) -> str:
        return caller.name


class AsyncGuarded(Box, access=Policy(roles="roles", calls={"add": "ann"})):
    async def roles(self, caller: Caller) -> str:
        return caller.name


class InWorld(unittest.TestCase):
    def open(self, chosen: Middleware | None = None) -> tuple[World, Box]:
        seen.clear()
        failures.clear()
        world = World(Box, Hooked, Guarded, AsyncGuarded, middleware=chosen)
        self.addCleanup(world.close)
        return world, world(Box, "1", caller="ann", traceparent=TRACE)

    def test_every_way_is_surrounded_and_the_context_passes(self) -> None:
        world, box = self.open()
        box.spread()
        world.advance(seconds=1)
        self.assertEqual(
            [
                "also box/d add box/1",
                "ask box/a add box/1",
                "call box/1 spread -",
                "cast box/b add box/1",
                "done box/1 finish -",
                "reminder box/1 ring -",
                "send box/c add box/1",
                "task box/1 job -",
                "timer box/1 ring -",
            ],
            sorted(f"{c.via} {c.entity} {c.method} {c.sender or '-'}" for c in seen),
        )
        self.assertEqual({TRACE}, {call.trace for call in seen})
        attempts = [(c.caller.name, c.request, c.again) for c in seen if c.via == "task"]
        self.assertEqual([("ann", {"how": "ok"}, False)], attempts)

    def test_hooks_are_surrounded(self) -> None:
        world, _ = self.open()
        hooked = world(Hooked, "1")
        world.put(hooked, {"n": 4})
        self.assertEqual(5, hooked.add())
        world.publish("news", 1)
        world.watch(hooked, "ann")
        world.import_state(hooked, {"n": 1})
        self.assertEqual(
            ["upgrade", "on_start", "add", "on_event", "on_watch", "on_taken"],
            list(dict.fromkeys(call.method for call in seen)),
        )

    def test_current_call_needs_no_middleware(self) -> None:
        _, box = self.open(middleware())
        self.assertEqual(
            [TRACE, TRACE, None], [box.add("trace"), box.wait("trace"), current_call()]
        )
        self.assertEqual([], seen)

    def test_layers_nest_in_order_and_follow_the_policy(self) -> None:
        steps: list[str] = []

        @contextmanager
        def step(name: str) -> Iterator[None]:
            steps.append(name)
            yield
            steps.append(name)

        a, b = middleware(around=lambda _: step("a")), middleware(around=lambda _: step("b"))
        world, _ = self.open(middleware(b, a))
        for kind in (Guarded, AsyncGuarded):
            self.assertRaises(PermissionDenied, world(kind, "1", caller="bob").add)
            self.assertEqual(1, world(kind, "1", caller="ann").add())
        self.assertEqual(list("baab" * 2), steps)
        self.assertEqual(layers_of([b, a])[::-1], layers_of([a, b, middleware(b, a)]))

    def test_around_can_refuse_but_not_swallow(self) -> None:
        @contextmanager
        def around(call: CallInfo) -> Iterator[None]:
            if call.request["how"] == "early":
                raise NotFound("early")
            with suppress(KeyError):
                yield
                raise NotFound("late")

        world, box = self.open(middleware(around=around))
        for how, text in (("early", "early"), ("", "late"), ("throw", "bug")):
            self.assertRaisesRegex(Refused, text, box.add, how)
            self.assertRaisesRegex(Refused, text, box.wait, how)
        self.assertFalse(world.exists(box))

    def test_outer_layers_see_an_early_refusal(self) -> None:
        refusals: list[str] = []

        @contextmanager
        def outer(_: CallInfo) -> Iterator[None]:
            try:
                yield
            except NotFound as why:
                refusals.append(why.status)

        def inner(_: CallInfo) -> NoReturn:
            raise NotFound("early")

        _, box = self.open(middleware(middleware(around=outer), middleware(around=inner)))
        self.assertRaisesRegex(NotFound, "early", box.add)
        self.assertEqual(["NOT_FOUND"], refusals)

    def test_an_error_in_failed_is_only_logged(self) -> None:
        def broken(error: BaseException, call: CallInfo) -> None:
            raise OSError("reporter")

        _, box = self.open(middleware(any_name, middleware(failed=broken)))
        with patch.object(logging.getLogger("troupe"), "error") as logged:
            self.assertRaisesRegex(Refused, "bug", box.add, "throw")
        texts = [call.args[0] for call in logged.call_args_list]
        self.assertEqual(["middleware failed", "%s failed"], texts)
        self.assertEqual(["add KeyError"], failures)

    def test_failed_gets_exceptions_and_timeouts_once_inside_around(self) -> None:
        world, box = self.open()
        for how in ("throw", "refuse", "unwritable"):
            self.assertRaises(Refused, box.add, how)
        for how in ("throw", "refuse", "hang"):
            self.assertRaises(Refused, box.wait, how)
        with self.assertLogs("troupe"):
            for how in ("throw", "hang", "block"):
                box.work(how)
                world.advance(seconds=5)
        self.assertEqual(
            [
                "add KeyError",
                "add TypeError",
                "wait KeyError",
                "wait TookTooLong",
                "job KeyError",
                "job TookTooLong",
                "blocking KeyError",
            ],
            failures,
        )

    def test_closing_the_world_fails_no_method(self) -> None:
        world, box = self.open()
        box.linger()
        with self.assertNoLogs("troupe"):
            world.close()
        self.assertEqual(("wait", []), (seen[-1].method, failures))

    def test_invalid_middleware_is_refused(self) -> None:
        self.assertRaisesRegex(TypeError, "by keyword", middleware, record)
        for around in (7, asyncio.sleep, suppress(KeyError), lambda _: (yield)):
            self.assertRaisesRegex(TypeError, "`around`", middleware, around=around)


class InWorker(unittest.TestCase):
    def test_notes_and_log_lines_name_their_own_call(self) -> None:
        with patch.dict(os.environ, TROUPE_WORKER_ROLE="kinds"):
            node = Node(__file__, welcome=False)
        self.addCleanup(node.close)
        node.accept()
        calls = [
            node.request("add", how="throw"),
            node.request("block"),
            node.request("say", _extra={"trace": TRACE}),
        ]
        node.send({"do": [node.invocation(1, "box/1", *calls)]})
        ((_, _, notes),) = node.receive("done")
        self.assertEqual(
            [(0, "KeyError"), (1, "TookTooLong")], [(i, n["error"]["class"]) for i, n in notes]
        )
        self.assertRegex(notes[0][1]["error"]["frame"], r"test_middleware\.py:\d+$")
        self.assertEqual(["add", "block", "say"], [line[3]["method"] for line in node.logs])
        context = {"entity": "box/1", "method": "say", "trace_id": "a" * 32, "span_id": "b" * 16}
        self.assertEqual(
            [1, "info", "['add KeyError', 'block TookTooLong']", context], node.logs[2]
        )
