"""Callers in a world, whose node is a real one."""

import asyncio
import json
import unittest
from concurrent.futures import ThreadPoolExecutor
from dataclasses import astuple
from typing import Any
from unittest.mock import Mock

from troupe import Caller, Entity, PermissionDenied, durable, read
from troupe.entity import kind_of
from troupe.frames import invocations_of
from troupe.invocations import Invocations
from troupe.test import World


class Desk(Entity):
    """Notes because of whom its methods run."""

    seen: list[str]

    def note(self, what: str) -> None:
        who = self.caller
        self.seen.append(f"{what} {who.name}{'+' if who.on_behalf else ''}")

    def on_start(self) -> None:
        assert self.caller == Caller()

    @read
    def who(self) -> list[Any]:
        caller = self.caller
        assert self.call.caller == caller
        assert bool(caller) == (caller.name != "")
        told = list(astuple(caller))
        claims: Any = caller.claims
        claims["spoilt"] = True  # the next call must not see this
        return told

    @durable
    async def hold(self) -> None:
        await asyncio.sleep(1)

    @durable
    async def tell(self, what: str, pause: float) -> None:
        await asyncio.sleep(pause)
        await self.ask(Desk, "other").take(what)

    @read
    def notes(self) -> list[str]:
        return self.seen

    @durable
    async def relay(self) -> list[Any]:
        return await self.ask(Desk, "other").who()

    @durable
    def take(self, what: str) -> None:
        if what == "wrong":
            raise PermissionDenied("no")
        self.note(what)

    @durable
    def plan(self) -> None:
        self.cast(Desk, self.id).take("cast")
        self.send(Desk, self.id, after=2).take("send")
        self.send(Desk, self.id, after=3).take("wrong")
        self.start_timer(self.note, after=1, what="timer")
        self.remind(self.due, after=60)

    async def due(self) -> None:
        self.note("reminder")
        self.seen.append((await self.ask(Desk, "other").who())[0])

    def on_given_up(self, kind: str, id: str, method: str, status: str, text: str) -> None:
        self.note(status)


class Phone(Entity):
    """Was written when entities had no ``caller``."""

    caller: str  # type: ignore[assignment]

    @durable
    def ring(self, number: str) -> list[str]:
        before, self.caller = self.caller, number
        return [before, self.call.caller.name]


LEFT: list[Any] = []  # notes of the code that a call of Hasty has left running


class Hasty(Entity):
    """Leaves code running after its calls."""

    kept_n: int = 0

    @durable
    async def hold(self) -> None:
        await asyncio.sleep(1)

    @durable
    def leave(self) -> str:
        asyncio.get_running_loop().call_later(0.5, self.act)
        return self.key

    @durable
    def keep(self) -> None:
        self.kept_n += 1
        LEFT.append(self)  # as a thread would

    @read
    def peek(self) -> None:
        LEFT.append(self)

    @durable
    def outlast(self) -> list[Any]:
        """Run while the threads of earlier calls use their objects."""
        with ThreadPoolExecutor() as pool:
            errors = [str(pool.submit(earlier.act).exception()) for earlier in LEFT[:]]
            own = pool.submit(lambda: self.caller.name).result()
        return [own, self.kept_n, all("after its call ended" in error for error in errors)]

    def act(self) -> None:
        LEFT.append([self.caller.name, self.key])
        self.cast(Desk, "other").take("late")


class Callers(unittest.TestCase):
    def setUp(self) -> None:
        LEFT.clear()
        self.world = World(Desk, Phone, Hasty)
        self.addCleanup(self.world.close)

    def who(self, caller: Caller | str | None) -> list[Any]:
        return self.world(Desk, "a", caller=caller).who()

    def test_the_test_says_who_calls(self) -> None:
        self.assertEqual(["ann", "jwt", {}, "", False], self.who("ann"))
        self.assertEqual(["", "none", {}, "", False], self.who(None))
        whole = Caller('ä"|n', "token", {"shops": [7]}, "web", on_behalf=True)
        self.assertEqual(list(astuple(whole)), self.who(whole))
        self.assertEqual("impersonated", self.who(Caller("ann", through="web"))[1])

    def test_a_caller_that_cannot_be_is_refused(self) -> None:
        proof: Any = "password"
        for wrong, text in [
            (Caller("a" * 256), "255 bytes"),
            (Caller("ann", proof), "proof must be certificate"),
            (Caller("ann", claims={"a": "a" * 1024}), "1,024 bytes"),
        ]:
            with self.assertRaisesRegex(ValueError, text):
                self.who(wrong)

    def test_calls_of_one_invocation_have_their_own_callers(self) -> None:
        ann = Caller("ann", "jwt", {"shop": 7})
        also_ann = Caller("ann", "jwt", {"shop": 8})
        callers = [ann, ann, Caller(), ann, also_ann, Caller("bob", "uid"), Caller()]
        self.world.begin(Desk, "a").hold()  # the others gather behind it
        desks = [self.world.begin(Desk, "a", caller=caller) for caller in callers]
        begun = [(desk.who(), desk.relay()) for desk in desks]
        for caller, (own, asked) in zip(callers, begun, strict=True):
            self.assertEqual(list(astuple(caller)), self.world.wait(own))
            self.assertEqual([*astuple(caller)[:4], bool(caller)], self.world.wait(asked))

    def test_code_left_running_does_not_act_as_the_next_call(self) -> None:
        self.world.begin(Hasty, "a").hold()
        left = self.world.begin(Hasty, "a", caller="ann").leave()
        self.world.wait(self.world.begin(Hasty, "a", caller="bob").hold())
        self.assertEqual([["ann", self.world.wait(left)]], LEFT)
        self.assertEqual([], self.world(Desk, "other").notes())

    def test_code_left_running_does_not_see_the_last_caller(self) -> None:
        calls = [
            ["call", "keep", None, 0, 1, {}, {"name": name, "proof": "jwt"}]
            for name in ("ann", "bob")
        ]
        Invocations({"k": kind_of(Hasty)}, Mock(), Mock()).run(
            *invocations_of([[1, "k", "a", None, 0, False, calls]])
        )
        self.assertRaisesRegex(RuntimeError, "after its call ended", LEFT[0].act)

    def test_a_thread_does_not_act_as_a_later_synchronous_call(self) -> None:
        ann, bob = ({"name": name, "proof": "jwt"} for name in ("ann", "bob"))
        for first, extra in (("keep", {}), ("peek", {}), ("keep", {"joins": True})):
            with self.subTest(first=first, extra=extra):
                LEFT.clear()
                kind_of(Hasty).methods["outlast"].suits_batches = True
                calls: list[list[Any]] = [
                    ["call", first, None, 0, 1, {}, ann],
                    ["call", "keep", None, 0, 2, extra, 0],
                    ["call", "outlast", None, 0, 3, extra, bob],
                ]
                invocations = Invocations({"k": kind_of(Hasty)}, Mock(), Mock())
                result = json.loads(
                    invocations.run(*invocations_of([[1, "k", "a", None, 0, False, calls]]))
                )[1][2]
                self.assertEqual(["bob", 1 + (first == "keep"), True], result[1])
                self.assertEqual([], result[3])

    def test_a_call_that_is_given_up_finishes_in_its_callers_name(self) -> None:
        self.world(Desk, "a").who()
        self.world.begin(Desk, "a").hold()
        self.world.begin(Desk, "a", caller="ann", timeout=2).tell("ann's", pause=2)
        self.world.wait(
            self.world.begin(Desk, "a", caller="bob", timeout=20).tell("bob's", pause=0)
        )
        self.assertEqual(
            ["ann's ann+", "bob's bob+"], self.world.state(self.world(Desk, "other")).seen
        )

    def test_what_a_call_causes_is_on_behalf_of_its_caller(self) -> None:
        desk = self.world(Desk, "a", caller="ann")
        desk.plan()
        self.world.advance(seconds=10)
        self.assertEqual({"ann"}, {message.on_behalf_of for message in self.world.sent})
        self.world.crash()
        self.assertEqual("ann", self.world.reminders(desk)[0].on_behalf_of)
        self.world.advance(minutes=2)
        self.assertEqual(
            ["cast ann+", "timer ", "send ann+", "PERMISSION_DENIED ann+", "reminder ann+", "ann"],
            self.world.state(desk).seen,
        )

    def test_a_field_named_caller_stays_a_field(self) -> None:
        phone = self.world(Phone, "a", caller="ann")
        self.assertEqual(["", "ann"], phone.ring("555"))
        self.assertEqual(["555", "ann"], phone.ring("556"))

    def test_an_entity_that_is_made_by_hand_has_nobody(self) -> None:
        self.assertEqual(Caller(), Desk(seen=[]).caller)
