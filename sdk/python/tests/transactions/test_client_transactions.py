"""The clients' transactions, against a mock node."""

from __future__ import annotations

import asyncio
import unittest
from dataclasses import dataclass

from client_mock import Asked, MockNode, Told, read_request

from troupe import (
    AsyncClient,
    Client,
    Entity,
    FailedPrecondition,
    Internal,
    InvalidArgument,
    Refused,
    durable,
)
from troupe.client import rpc
from troupe.client.rpc import Status


@dataclass
class Ticket:
    seat: int


class Venue(Entity):
    sold: set[int]

    @durable
    def book(self, seat: int) -> Ticket:
        return Ticket(seat)


def ok(*values: object) -> Told:
    return Told(payload=b"".join(rpc.put_bytes(1, Told(value).pack()) for value in values))


class Transactions(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        self.asked: list[Asked] = []
        self.answers: list[Told] = []
        self.node = await MockNode(self.answer).__aenter__()
        self.addAsyncCleanup(self.node.__aexit__)
        self.client = AsyncClient(self.node.address, timeout=60)
        self.addAsyncCleanup(self.client.close)

    async def answer(self, call: Asked) -> Told:
        self.asked.append(call)
        return self.answers.pop(0)

    async def test_one_call_with_typed_results(self) -> None:
        self.answers = [ok({"seat": 7}, 91, {"sold": [3]})]
        async with self.client.as_user("ann").transaction(timeout=100) as t:
            ticket = t(Venue, "42").book(7)
            left = t.call("wallet/ann", "take", {"cents": 9})
            hall = t.get(Venue, "hall")
        self.assertEqual((Ticket(7), 91, {3}), (t.result(ticket), await left, t.result(hall).sold))
        self.assertIs(t.result(hall), t.result(hall))

        (call,) = self.asked
        self.assertEqual(("venue", "42", "$transaction"), (call.kind, call.id, call.method))
        self.assertEqual(b"ann", call.user)
        self.assertGreater(self.node.requests[0].timeout_ms, 60_000)
        self.assertEqual(
            [
                ("venue", "42", "book", {"seat": 7}),
                ("wallet", "ann", "take", {"cents": 9}),
                ("venue", "hall", "$get", None),
            ],
            [(c.kind, c.id, c.method, c.arguments) for c in read_request(call.payload).calls],
        )

    async def test_aborted_is_retried_with_the_same_request_id(self) -> None:
        def book() -> Ticket:
            with Client(self.node.address, timeout=60) as client, client.transaction() as t:
                ticket = t(Venue, "42").book(7)
            return t.result(ticket)

        aborted = Told(status=Status.ABORTED, message="not executed: wallet/ann did not answer")
        self.answers = [aborted, aborted, ok({"seat": 7})]
        self.assertEqual(Ticket(7), await asyncio.to_thread(book))
        self.assertEqual([self.asked[0]] * 3, self.asked)
        self.assertNotEqual(0, self.asked[0].sequence)

    async def test_a_refusal(self) -> None:
        text = "wallet/ann refused the transaction: no funds"
        self.answers = [
            Told(status=Status.FAILED_PRECONDITION, message=text, cause={1: 1, 3: b"wallet/ann"})
        ]
        with self.assertRaises(FailedPrecondition) as caught:
            async with self.client.transaction() as t:
                ticket = t(Venue, "42").book(7)
        self.assertEqual(("wallet/ann", text), (caught.exception.refused_by, caught.exception.text))
        self.assertRaisesRegex(RuntimeError, "did not succeed", t.result, ticket)

    async def test_a_reply_with_too_few_results(self) -> None:
        self.answers = [ok()]
        with self.assertRaisesRegex(Internal, "was executed"):
            async with self.client.transaction() as t:
                t(Venue, "42").book(7)

    async def test_nothing_is_sent_if_the_block_is_empty_or_raises(self) -> None:
        async with self.client.transaction():
            pass
        with self.assertRaisesRegex(RuntimeError, "read their results after it"):
            async with self.client.transaction() as t:
                await t(Venue, "42").book(7)
        self.assertEqual(0, self.node.connections)

    async def test_mistakes(self) -> None:
        t = self.client.transaction()
        self.assertRaisesRegex(RuntimeError, "only inside", t.get, "venue/1")
        self.answers = [ok(*range(16))]
        async with t:
            first = t.get("venue/0")
            self.assertRaisesRegex(TypeError, "t.result", bool, first)
            self.assertRaisesRegex(InvalidArgument, "twice", t(Venue, "0").book, 7)
            self.assertRaisesRegex(InvalidArgument, "expected kind/id", t.get, "venue")
            for i in range(1, 16):
                t.get(f"venue/{i}")
            self.assertRaisesRegex(InvalidArgument, "at most 16", t.get, "venue/16")
        self.assertRaisesRegex(RuntimeError, "only inside", t.get, "venue/16")
        self.assertRaisesRegex(
            TypeError, "of this transaction", self.client.transaction().result, first
        )
        with self.assertRaisesRegex(RuntimeError, "used once"):
            await t.__aenter__()


class RefusedBy(unittest.TestCase):
    def test_a_subclass_keeps_its_own_attribute(self) -> None:
        error = Refused("no")
        error.refused_by = "the bank"
        self.assertEqual("the bank", error.refused_by)


if __name__ == "__main__":
    unittest.main()
