"""A world enforces policies with the node's own code."""

import asyncio
import re
import sys
import time
import unittest
from pathlib import Path
from types import ModuleType
from typing import Any

from bookings import Booking, Org

from troupe import Caller, Internal, PermissionDenied, Unauthenticated
from troupe.test import Output, World


class Policies(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World(Org, Booking)
        self.addCleanup(self.world.close)
        self.org = self.world(Org, "acme", trusted=True)
        self.org.set_role("ann", "owner")
        self.world(Booking, "7", trusted=True).open("acme", "bob")

    def booking(self, caller: Caller | str) -> Booking:
        return self.world(Booking, "7", caller=caller)

    def test_calls_and_views_need_an_own_or_inherited_role(self) -> None:
        ann, bob, eve = map(self.booking, ("ann", "bob", "eve"))
        for booking in ann, bob:
            self.assertEqual(("cancelled", "bob"), (booking.cancel(), self.world.view(booking)))
        self.assertRaises(Unauthenticated, self.booking("").cancel)
        self.assertRaises(PermissionDenied, bob.open, "", "")
        self.assertRaises(PermissionDenied, eve.cancel)
        self.assertRaises(PermissionDenied, self.world.view, eve)
        self.org.set_role("eve", "owner")
        eve.cancel()
        bob.give("cy")
        self.assertRaises(PermissionDenied, bob.cancel)
        self.assertIsNone(self.world.view(self.org))

    def test_inspections_are_not_checked_and_a_denial_creates_nothing(self) -> None:
        other = self.world(Booking, "8", caller="eve")
        self.assertRaises(PermissionDenied, other.cancel)
        self.world.reload()
        self.assertFalse(self.world.exists(other))
        self.assertEqual("bob", self.world.state(self.booking("eve")).user)
        self.assertEqual([("ann", "owner")], self.world.entries(self.world(Org, "acme"), "members"))

    def test_one_denial_refuses_a_transaction(self) -> None:
        def both(**terms: Any) -> None:
            with self.world.transaction(**terms) as t:
                t(Booking, "7").cancel()
                t(Org, "acme").add_gig()

        self.assertRaises(PermissionDenied, both, caller="bob")
        both(caller="ann")
        both(trusted=True)
        self.assertEqual(2, self.world.state(self.org).gigs)

    def test_a_revocation_ends_only_that_users_watch(self) -> None:
        booking = self.booking("ann")
        self.assertRaises(PermissionDenied, self.world.watch, booking, "eve")
        ann = self.world.watch(booking)
        cy = self.world.watch(booking, Caller("cy", claims={"for": "bob"}))
        self.org.set_role("ann", "")
        self.world.advance(seconds=5)
        self.assertIsInstance(ann.error, PermissionDenied)
        self.assertIsNone(cy.error)
        self.assertRaises(PermissionDenied, booking.cancel)
        self.assertEqual(["ann", "cy"], self.world.state(booking).seen)
        cy.close()
        self.assertRaisesRegex(ValueError, "not watching", self.world.unwatch, booking, "cy")

    def test_task_output_has_its_own_rule(self) -> None:
        bob = self.booking("bob")
        bob.print()
        self.world.advance(seconds=1)
        self.assertEqual([Output("print_ticket", "", ["ticket"])], self.world.output(bob))
        self.assertRaises(PermissionDenied, self.world.output, self.booking("ann"))

    def test_an_exception_in_roles_reaches_the_test(self) -> None:
        class Broken(Org):
            async def roles_of(self, caller: Caller) -> Any:
                raise KeyError("a bug")

        with World(Broken) as world:
            self.assertRaisesRegex(Internal, "a bug", world(Broken, "1", caller="ann").add_gig)

    def test_a_missing_await_or_a_clock_read_reaches_the_test(self) -> None:
        class Hasty(Org):
            async def roles_of(self, caller: Caller) -> Any:
                return bool(asyncio.sleep(0)) and "owner"

        class Timed(Org):
            async def roles_of(self, caller: Caller) -> Any:
                return await self.members.get("ann") or (time.time() and "owner")

        for cls, error in (Hasty, "`await` is missing"), (Timed, "cannot read the time"):
            with World(cls) as world:
                self.assertRaisesRegex(Internal, error, world(cls, "1", caller="ann").add_gig)

    def test_the_example_of_the_reference(self) -> None:
        page = (Path(__file__).resolve().parents[4] / "docs/reference/policies.md").read_text()
        example = sys.modules["policy_example"] = ModuleType("policy_example")
        exec(re.findall(r"(?ms)^```python\n(.*?)^```$", page)[0], vars(example))  # noqa: S102
        with World(Org, example.Booking) as world:
            org = world(Org, "acme", trusted=True)
            org.set_role("ann", "owner")
            org.set_role("cy", "staff")
            ann, bob, cy = (world(example.Booking, "7", caller=n) for n in ("ann", "bob", "cy"))
            world.put(bob, {"user": "bob", "org_id": "acme"})
            world.watch(cy)
            self.assertRaises(PermissionDenied, world.watch, cy, "eve")
            self.assertRaises(PermissionDenied, cy.cancel)
            ann.cancel()
            bob.cancel()
            self.assertTrue(world.state(bob).cancelled)

    def test_the_example_of_the_testing_guide(self) -> None:
        with World(Org, Booking) as world:
            org = world(Org, "acme", trusted=True)
            org.set_role("ann", "owner")
            world(Booking, "7", trusted=True).open("acme", "bob")

            booking = world(Booking, "7", caller="ann")
            watcher = world.watch(booking)
            org.set_role("ann", "")
            world.advance(seconds=5)
            assert isinstance(watcher.error, PermissionDenied)


if __name__ == "__main__":
    unittest.main()
