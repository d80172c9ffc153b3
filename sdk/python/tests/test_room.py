"""An invocation ends after a call that the node might refuse."""

from __future__ import annotations

import asyncio
import json
import re
import unittest
from pathlib import Path
from typing import Any
from unittest.mock import Mock, patch

from troupe import Entity, NotFound, durable
from troupe.frames import invocations_of
from troupe.invocations import Invocations
from troupe.kinds import Kind
from troupe.room import Room
from troupe.test import World

_FILE = Path(__file__).parents[3] / "tests/sim/workers/effects.txt"
(_, ROOM), *TABLE = (
    line.split(" ", 1) for line in _FILE.read_text("utf-8").splitlines() if line[0] != "#"
)
ran = Mock()


class Till(Entity):
    text: str = ""
    n: int = 0

    @durable
    def pay(self) -> None:
        ran()

    @durable
    def buy(self) -> None:
        ran()
        self.send(Till, "b").pay()
        self.remind(self.pay, after=1, label=str(ran.call_count))

    @durable
    def grow(self) -> None:
        self.text = "é" * 60_000

    @durable
    def end(self) -> None:
        self.delete()

    @durable
    def fail(self) -> None:
        raise NotFound("no")

    @durable(repeatable=True)
    def count(self) -> int:
        ran()
        self.n += 1
        return self.n


class Rooms(unittest.TestCase):
    def setUp(self) -> None:
        ran.reset_mock()

    def heads(self, methods: str, **amounts: int) -> str:
        """Run methods in both ways. Those with a ! are durable messages."""
        invocations = Invocations({"till": Kind(Till, Entity)}, Mock(), Mock())

        def invocation() -> Any:
            calls = [
                ["call", name.lstrip("!"), None, 0, 1, {"message": True} if name[0] == "!" else {}]
                for name in methods.split()
            ]
            room = {**json.loads(ROOM), **amounts}
            return invocations_of([[1, "till", "a", None, 0, False, calls, None, room]])[0]

        answers = (
            invocations.run(invocation()),
            asyncio.run(invocations.run_side_by_side(invocation())),
        )
        first, second = (" ".join(each[0] for each in json.loads(text)[1]) for text in answers)
        self.assertEqual(first, second)
        return first

    def test_effects_are_judged_as_the_table_says(self) -> None:
        self.assertGreater(len(TABLE), 50)
        for verdict, effect in TABLE:
            whole = re.sub(r"<(\d+)>", lambda found: "x" * int(found[1]), effect)
            self.assertEqual(verdict == "certain", Room(json.loads(ROOM)).take([whole]), effect)

    def test_calls_that_send_and_remind_share_an_invocation_while_there_is_room(self) -> None:
        self.assertEqual("durable durable durable", self.heads("buy " * 64))
        self.assertEqual(2 * 3, ran.call_count)
        self.assertEqual(64, len(self.heads("buy " * 64, sends=5000, reminders=5000).split()))
        self.assertEqual("durable", self.heads("buy " * 64, plan_bytes=50))

    def test_a_large_state_a_deletion_and_a_failed_message_end_the_invocation(self) -> None:
        self.assertEqual("durable durable", self.heads("pay grow pay"))
        self.assertEqual("delete", self.heads("end pay"))
        self.assertEqual("refused durable refused", self.heads("fail !pay !fail !pay"))

    def test_the_result_that_fills_a_frame_is_sent_and_no_further_call_runs(self) -> None:
        for most, heads in ((50, "durable durable"), (5, "durable")):
            ran.reset_mock()
            with patch("troupe.invocations.SURELY_FITS", most):
                self.assertEqual(heads, self.heads("pay pay pay"))
            self.assertEqual(2 * len(heads.split()), ran.call_count)

    def test_a_world_runs_a_repeatable_method_twice(self) -> None:
        with World(Till) as world:
            world(Till, "a").pay()
            self.assertEqual(1, world(Till, "a").count())
        self.assertEqual(3, ran.call_count)
