"""A worker's results and errors for ``also`` and ``@transaction``."""

# ruff: noqa: S102  # each test passes the lines that a handler runs

from __future__ import annotations

import asyncio
import json
import logging
import tempfile
import unittest
from contextlib import closing
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, Mock, patch

from node import Node

from troupe import Entity, NotFound, durable, read, transaction
from troupe.frames import invocations_of
from troupe.invocations import Invocations
from troupe.kinds import Kind
from troupe.waiting import in_time

TAKE = "self.also(Wallet, 'ann').take(cents=9)"
ASK = "await self.ask(Wallet, 'bob').take(1)"


class Wallet(Entity):
    @transaction
    def take(self, cents: int) -> None: ...


class Shop(Entity):
    runs: int

    @durable
    def run(self, code: str = "") -> None:
        self.runs += 1
        exec(code)

    @durable
    async def wait(self, code: str) -> None:
        scope = {**globals(), "self": self}
        exec(f"async def body(): {code}", scope)
        await scope["body"]()

    @read
    def look(self, code: str) -> None:
        exec(code)

    def on_event(self, topic: str, event: Any) -> None:
        exec(event)

    def missing(self) -> None:
        raise NotFound("no such item")


class Window(Entity):
    @durable
    def run(self, code: str) -> None: ...

    def view(self) -> None:
        exec(TAKE)


def call(code: str = "", method: str = "run", sort: str = "call", **extra: Any) -> list[Any]:
    return [sort, method, {"code": code}, 0, 1, extra]


class Effects(unittest.TestCase):
    def setUp(self) -> None:
        kinds = {"shop": Kind(Shop, Entity), "window": Kind(Window, Entity)}
        self.ask = AsyncMock(return_value=None)
        self.invocations = Invocations(kinds, self.ask, in_time)
        logging.disable()
        self.addCleanup(logging.disable, logging.NOTSET)

    def results(self, *calls: list[Any], kind: str = "shop") -> Any:
        (invocation,) = invocations_of([[1, kind, "1", None, 0, False, list(calls)]])
        if self.invocations.waits(invocation):
            return json.loads(asyncio.run(self.invocations.run_side_by_side(invocation)))[1]
        with patch("troupe.batches.perf_counter", Mock(return_value=0.0)):
            return json.loads(self.invocations.run(invocation))[1]

    def check_error(self, one: list[Any], status: str, text: str, kind: str = "shop") -> None:
        (result,) = self.results(one, kind=kind)
        self.assertEqual(status, result[1] if result[0] == "refused" else result[0], result)
        self.assertIn(text, result[2 if result[0] == "refused" else -1])

    def test_also_effects_come_first_and_in_order(self) -> None:
        code = f"self.publish(1); {TAKE}; self.publish(2); self.also('counter', 'é').incr(by=2)"
        expected = [
            ["also", "wallet", "ann", "take", {"cents": 9}],
            ["also", "counter", "é", "incr", {"by": 2}],
            ["publish", None, 1],
            ["publish", None, 2],
        ]
        self.assertEqual([["durable", None, {"runs": 1}, expected]], self.results(call(code)))

    def test_the_invocation_ends_after_also(self) -> None:
        self.assertEqual(2, len(self.results(call(), call(TAKE), call())))
        self.assertEqual(2, len(self.results(call(), call(TAKE, "wait"), call())))
        self.assertEqual(1, len(self.results(call(TAKE, sort="reminder"), call())))

    def test_a_failed_call_leaves_no_participants(self) -> None:
        for failure in "self.missing()", "1 / 0":
            results = self.results(call(f"{TAKE}; {failure}"), call(), call(TAKE))
            self.assertEqual([{"runs": 1}, {"runs": 2}], [result[2] for result in results[1:]])
            self.assertEqual([0, 1], [len(result[3]) for result in results[1:]])

    def test_also_is_never_batched(self) -> None:
        def heads(*codes: str) -> list[str]:
            self.results(call(), call(joins=True))  # times the method
            calls = [call(codes[0]), *(call(code, joins=True) for code in codes[1:])]
            return [result[0] for result in self.results(*calls)]

        self.assertEqual(["batched", "durable"], heads("", ""))
        self.assertEqual(["durable"], heads(TAKE, ""))
        self.assertEqual(["batched", "durable"], heads("", TAKE, ""))

    def test_wrong_places(self) -> None:
        self.check_error(call(TAKE, "look"), "failed", "Shop.look is @read and cannot use `also`")
        self.check_error(call(TAKE, sort="timer"), "failed", "Shop.run runs as a timer")
        self.check_error(["event", "news", TAKE, 0, 1, {}], "failed", "on_event runs as a hook")
        start: list[Any] = ["start", "", None, 0, 1, {}]
        for frame in (call(), start):
            ((name, text),) = self.results(frame, kind="window")[0][3]
            self.assertEqual("view_failed", name)
            self.assertIn("cannot use `also`", text)

    def test_limits(self) -> None:
        many = "for i in range({}): self.also(Wallet, str(i)).take(1)"
        self.assertEqual(15, len(self.results(call(many.format(15)))[0][3]))
        self.check_error(call(many.format(16)), "RESOURCE_EXHAUSTED", "at most 16 entities")
        self.check_error(call(f"{TAKE}; {TAKE}"), "INVALID_ARGUMENT", "wallet/ann is in the")
        self.check_error(call("self.also(Shop, '1').run()"), "INVALID_ARGUMENT", "shop/1 is in the")

    def test_wrong_arguments(self) -> None:
        for code, text in {
            "self.also(Wallet, 7).take(1)": "an id must be",
            "self.also(Wallet, 'a').take('1')": "is not of type int",
            "self.also(Wallet, 'a').give(1)": "Wallet has no method give",
            "self.also('wallet', 'a').take(1)": "by keyword",
            "getattr(self.also('wallet', 'a'), 'a b')": "is not a public method",
        }.items():
            self.check_error(call(code), "failed", text)
        self.check_error(call("self.also(Wallet, '').take(1)"), "INVALID_ARGUMENT", "an id must be")
        self.check_error(call("self.also('a/b', 'a')"), "INVALID_ARGUMENT", "the name of a kind")

    def test_no_ask_after_also(self) -> None:
        self.check_error(call(f"{TAKE}; {ASK}", "wait"), "failed", "cannot use `ask` after `also`")
        self.ask.assert_not_called()

    def test_no_deferred_reply(self) -> None:
        for name, code in {
            "later": "self.later()",
            "answer": "self.answer(7)",
            "refuse": "self.refuse(7, NotFound())",
        }.items():
            both = f"Shop.wait uses both `also` and `{name}`"
            self.check_error(call(f"{TAKE}; {code}", "wait"), "failed", both)
            participant = call(code, "wait", transaction=True)
            self.check_error(participant, "FAILED_PRECONDITION", f"`{name}` in a transaction")
            self.check_error(call(f"{code}; {TAKE}", "wait"), "failed", both)

    def test_a_declared_transaction(self) -> None:
        (method,) = Kind(Wallet, Entity).describe()["methods"]
        self.assertEqual(("durable", True), (method["keep"], method["transaction"]))
        self.assertNotIn("batch_bytes", method)
        self.assertFalse(any("transaction" in m for m in Kind(Shop, Entity).describe()["methods"]))

    def test_a_standalone_instance_discards_its_participants(self) -> None:
        shop = Shop(runs=0)
        shop.run(TAKE)
        shop.run(TAKE)
        self.assertEqual(2, shop.runs)


APP = """
from troupe import Entity, durable
class A(Entity):
    @durable
    async def pay(self, ask: bool = False) -> None:
        if ask:
            await self.ask(A, "3").pay()
        self.also(A, "2").pay()
"""


class Workers(unittest.TestCase):
    def node(self) -> closing[Node]:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        file = Path(folder.name, "app.py")
        file.write_text(APP)
        return closing(Node(file))

    def test_also_after_ask_is_left_to_the_node(self) -> None:
        with self.node() as node:
            node.send({"do": [node.invocation(1, "a/1", node.request("pay", ask=True))]})
            node.send({"answer": [[node.receive("call")[0][0], "OK", None]]})
            (result,) = node.receive("done")[0][1]
            self.assertEqual([["also", "a", "2", "pay", {}]], result[3])


if __name__ == "__main__":
    unittest.main()
