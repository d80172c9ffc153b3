"""Runs the customers in virtual time, with real requests to the stand-in provider."""

import os
import unittest
from datetime import datetime
from threading import Thread
from unittest.mock import Mock, patch
from zoneinfo import ZoneInfo

from troupe import AlreadyExists, Unavailable
from troupe.test import World

# isort: split
from customers import Customer, Payment, charge
from provider import Provider

BERLIN = ZoneInfo("Europe/Berlin")


class Billing(unittest.TestCase):
    def setUp(self) -> None:
        self.provider = Provider(0)
        Thread(target=self.provider.serve_forever, args=(0.01,)).start()
        self.addCleanup(self.provider.server_close)
        self.addCleanup(self.provider.shutdown)
        patch.dict(os.environ, PROVIDER_URL=self.provider.url, no_proxy="*").start()
        self.addCleanup(patch.stopall)
        # The Saturday before daylight saving time begins.
        self.world = World(Customer, now=datetime(2027, 3, 27, 12, tzinfo=BERLIN))
        self.addCleanup(self.world.close)
        self.ann = self.world(Customer, "ann", caller="ann")

    def payment(self) -> Payment:
        return self.world.state(self.ann).payments["A1"]

    def test_retries_and_a_crash_charge_once(self) -> None:
        self.ann.pay("A1", "visa", 450)
        self.assertEqual("pending", self.payment().status)
        self.assertRaises(AlreadyExists, self.ann.pay, "A1", "visa", 450)
        self.world.advance(seconds=1.5)
        self.assertEqual(1, len(self.provider.created))
        self.world.crash()
        self.world.advance(minutes=2)
        self.assertEqual(Payment(450, "paid", "charges_1"), self.payment())
        self.assertEqual([3], list(self.provider.requests.values()))

    def test_a_declined_card_is_not_retried(self) -> None:
        self.ann.pay("A1", "declined", 450)
        self.assertEqual("declined", self.payment().status)
        self.ann.pay("A1", "visa", 450)
        self.world.advance(minutes=1)
        self.assertEqual([1, 3], list(self.provider.requests.values()))

    def test_a_long_outage_leaves_the_payment_unknown(self) -> None:
        self.world.stub_task(charge, Mock(side_effect=Unavailable("down")))
        self.ann.pay("A1", "visa", 450)
        self.world.advance(hours=1)
        self.assertEqual("unknown", self.payment().status)
        self.assertRaises(AlreadyExists, self.ann.pay, "A1", "visa", 450)

    def test_the_digest_comes_on_monday_in_local_time(self) -> None:
        self.ann.start_digest("ann@example.com", "Europe/Berlin")
        self.ann.pay("A1", "visa", 450)
        monday = datetime(2027, 3, 29, 7, tzinfo=BERLIN).timestamp()
        self.world.advance(seconds=monday - self.world.now - 1)
        self.assertEqual(1, len(self.provider.created))
        self.world.advance(minutes=1)
        _, mail = self.provider.created.values()
        self.assertEqual("You paid 4.50 for A1.", mail["text"])
        self.world.advance(days=7)
        self.assertEqual(2, len(self.provider.created))
