"""Transactions in a World."""

from __future__ import annotations

import unittest
from dataclasses import dataclass
from typing import Any

from troupe import (
    AlreadyExists,
    Entity,
    FailedPrecondition,
    Internal,
    InvalidArgument,
    Log,
    OutOfRange,
    durable,
    read,
    transaction,
)
from troupe.test import Participant, World


class Wallet(Entity):
    cents: int = 100
    payers: Log[str]

    @durable
    async def take(self, cents: int, tip: str = "") -> int:
        self.cents -= 100 // (100 // cents)
        self.payers.push(self.caller.name)
        if tip:
            self.also(Wallet, tip).take(1)
        if self.cents < 0:
            raise OutOfRange("no funds")
        return self.cents

    @read
    async def entries(self) -> int:
        return len(await self.payers.first(100))

    @transaction
    async def compare(self) -> int:
        return await self.ask(Wallet, "bob").entries()

    @transaction
    async def borrow(self) -> int:
        return await self.ask(Wallet, "bob").take(1)


@dataclass
class Ticket:
    seat: int


class Venue(Entity):
    sold: list[int]

    @durable
    def book(self, seat: int, cents: int | None = None, tip: str = "") -> Ticket:
        if seat in self.sold:
            raise AlreadyExists("taken")
        self.sold.append(seat)
        self.publish(seat)
        if cents is not None:
            self.also(Wallet, "ann").take(cents, tip)
        return Ticket(seat)

    @durable
    def reserve(self, seat: int) -> None:
        self.remind(self.book, after=60, seat=seat, cents=50)


class Transactions(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World(Venue, Wallet)
        self.addCleanup(self.world.__exit__, None)
        self.venue, self.ann = self.world(Venue, "42"), self.world(Wallet, "ann")

    def check(self, sold: list[int], cents: int, payments: int) -> None:
        self.assertEqual(sold, self.world.state(self.venue).sold)
        self.assertEqual(sold, [each.event for each in self.world.published])
        self.assertEqual(cents, self.world.state(self.ann).cents)
        self.assertEqual(payments, self.ann.entries())

    def test_also(self) -> None:
        self.assertEqual(Ticket(1), self.venue.book(1, 100))
        with self.assertRaises(OutOfRange) as caught:
            self.venue.book(2, 50)
        self.assertEqual("wallet/ann", caught.exception.refused_by)
        with self.assertRaises(AlreadyExists) as own:
            self.venue.book(1, 50)
        self.assertIsNone(own.exception.refused_by)
        self.check([1], 0, 1)
        self.world.crash()
        self.check([1], 0, 1)

    def test_a_waiting_call_does_not_see_a_rolled_back_one(self) -> None:
        self.ann.take(100)
        self.venue.reserve(9)
        refused = self.world.begin(Venue, "42").book(1, 50)
        free = self.world.begin(Venue, "42").book(1)
        self.assertRaises(OutOfRange, self.world.wait, refused)
        self.assertEqual(Ticket(1), self.world.wait(free))
        self.check([1], 0, 1)

    def test_a_client_transaction(self) -> None:
        with self.world.transaction(caller="ann") as t:
            ticket, left = t(Venue, "42").book(1), t(Wallet, "ann").take(50)
        self.assertEqual((Ticket(1), 50), (t.result(ticket), t.result(left)))
        self.assertEqual([(1, "ann")], self.world.entries(self.ann, "payers"))
        with self.assertRaises(AlreadyExists) as caught, self.world.transaction() as t:
            t(Wallet, "ann").take(50)
            t(Venue, "42").book(1)
        self.assertEqual("venue/42", caught.exception.refused_by)
        with self.world.transaction() as t:
            venue, entries = t.get(Venue, "42"), t.call("wallet/ann", "entries")
        self.assertEqual(([1], 1), (t.result(venue).sold, t.result(entries)))
        self.check([1], 50, 1)

    def test_a_reminder(self) -> None:
        self.venue.reserve(1)
        self.world.advance(minutes=2)
        self.check([1], 50, 1)

    def test_an_exception_of_a_participant_is_the_cause(self) -> None:
        with self.assertRaises(Internal) as caught:
            self.venue.book(1, 0)
        self.assertIsInstance(caught.exception.__cause__, ZeroDivisionError)
        self.check([], 100, 0)

    def test_a_participant_adds_an_entity_again(self) -> None:
        with self.assertRaises(InvalidArgument), self.world.transaction() as t:
            t(Venue, "42").book(1, 50)
            t(Wallet, "ann").take(50)
        self.check([], 100, 0)

    def test_a_declared_transaction_can_ask_only_methods_that_read(self) -> None:
        self.assertEqual(0, self.ann.compare())
        self.assertRaisesRegex(FailedPrecondition, "only methods that read", self.ann.borrow)
        self.assertEqual(0, self.ann.compare())

    def test_fail_participant(self) -> None:
        self.world.fail_participant(2)
        self.assertRaises(FailedPrecondition, self.venue.book, 1, 50)
        expected = [Participant("venue/42", "book"), Participant("wallet/ann", "take", failed=True)]
        self.assertEqual(expected, self.world.participants)
        self.world.fail_participant(1, crash=True)
        self.assertRaises(Internal, self.venue.book, 1, 50)
        self.check([], 100, 0)

    def test_fail_each_participant(self) -> None:
        failed: list[str] = []

        def check(entity: str) -> None:
            failed.append(entity)
            self.check([], 100, 0)

        ticket = self.world.fail_each_participant(lambda: self.venue.book(1, 50, "bob"), check)
        self.assertEqual(Ticket(1), ticket)
        self.assertEqual(["venue/42"] * 2 + ["wallet/ann"] * 2 + ["wallet/bob"] * 2, failed)
        self.check([1], 50, 1)
        each = self.world.fail_each_participant
        self.assertRaises(AlreadyExists, each, lambda: self.venue.book(1, 50))
        self.assertRaisesRegex(AssertionError, "no transaction", each, lambda: self.venue.book(2))

    def test_classes_with_their_own_also(self) -> None:
        class Field(Entity):
            also: list[str]  # type: ignore[assignment]

            @durable
            def pay(self) -> Any:
                Entity.also(self, Wallet, "ann").take(1)
                self.also.append("paid")
                return self.also

        class Method(Entity):
            @durable
            def also(self) -> str:  # type: ignore[override]
                Entity.also(self, "wallet", "ann").take(cents=2)
                return "mine"

        with World(Field, Method, Wallet) as world:
            self.assertEqual(["paid"], world(Field, "1").pay())
            self.assertEqual("mine", world(Method, "1").also())
            self.assertEqual(97, world.state(world(Wallet, "ann")).cents)


if __name__ == "__main__":
    unittest.main()
