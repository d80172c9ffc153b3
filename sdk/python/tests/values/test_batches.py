"""Calls that share one state in their results."""

from __future__ import annotations

import json
import unittest
from dataclasses import dataclass
from typing import Any
from unittest.mock import Mock, patch

from troupe import Entity, NotFound, durable, read
from troupe.frames import invocations_of
from troupe.invocations import Invocations
from troupe.kinds import Kind

EMPTY: list[int] = []
clock = Mock(return_value=0.0)


class Pile(Entity):
    items: list[int]

    @durable(repeatable=True)
    def push(self) -> int:
        self.publish("pushed")
        self.items.append(1)
        return len(self.items)

    @durable(repeatable=True)
    def reset(self) -> None:
        self.items = EMPTY

    @durable(repeatable=True)
    def fail(self) -> None:
        self.items.append(9)
        raise NotFound("no")

    @durable(repeatable=True)
    def end(self) -> None:
        self.delete()

    @durable(repeatable=True)
    def quit(self) -> None:
        if self.items:
            self.stop()

    @durable(repeatable=True)
    def mail(self) -> None:
        clock.return_value += 1

    @durable(repeatable=True)
    async def wait(self) -> None: ...

    @durable
    def charge(self) -> None: ...

    @read
    def size(self) -> int:
        return len(self.items)

    def view(self) -> int:
        return len(self.items)


@dataclass
class Money:
    cents: int

    def __post_init__(self) -> None:
        if self.cents < 0:
            raise ValueError("overdrawn")


class Wallet(Entity):
    coins: list[Money]

    @durable(repeatable=True)
    def take(self) -> None: ...


def batched_methods(kind: Kind) -> set[str]:
    return {m["name"] for m in kind.describe()["methods"] if "batch_bytes" in m}


class Batches(unittest.TestCase):
    def setUp(self) -> None:
        self.invocations = Invocations({"pile": Kind(Pile, Entity)}, Mock(), Mock())
        self.results("quit push reset fail mail +end")  # each method has been timed once

    def results(self, methods: str) -> Any:
        """Run methods, of which those with a + may join their predecessor."""
        calls = [
            ["call", name.lstrip("+"), None, 0, 1, {"joins": True} if name[0] == "+" else {}]
            for name in methods.split()
        ]
        with patch("troupe.batches.perf_counter", clock):
            return json.loads(
                self.invocations.run(
                    *invocations_of([[1, "pile", "1", {"items": []}, 0, False, calls]])
                )
            )[1]

    def heads(self, methods: str) -> str:
        return " ".join(result[0] for result in self.results(methods))

    def test_only_the_last_call_has_the_state_and_the_view(self) -> None:
        event = ["publish", None, "pushed"]
        expected = [
            ["batched", 1, [event]],
            ["durable", 2, {"items": [1, 1]}, [event, ["view", 2]]],
            ["durable", 3, {"items": [1, 1, 1]}, [event, ["view", 3]]],
        ]
        self.assertEqual(expected, self.results("push +push push"))

    def test_no_call_runs_after_a_batch_has_lost_its_state(self) -> None:
        self.assertEqual("batched refused", self.heads("push +fail +push"))
        self.assertEqual("batched delete", self.heads("push +end +push"))
        self.assertEqual({"items": [1, 1, 1]}, self.results("push +push fail +push")[3][2])

    def test_an_assigned_constant_stays_unchanged(self) -> None:
        self.assertEqual("batched durable batched durable", self.heads("push +reset +push +push"))
        self.assertEqual([], EMPTY)

    def test_a_slow_method_stays_out(self) -> None:
        self.assertEqual("durable durable durable", self.heads("push +mail +push"))

    def test_a_forbidden_effect_ends_the_turn_and_then_keeps_its_method_out(self) -> None:
        self.assertEqual("batched durable", self.heads("push +quit mail"))
        self.assertEqual("durable durable durable", self.heads("push +quit +push"))

    def test_a_call_does_not_run_if_the_answer_has_no_room_for_its_state(self) -> None:
        before = clock.return_value
        with patch("troupe.batches.SURELY_FITS", 60):
            self.assertEqual("durable", self.heads("mail +mail"))
        self.assertEqual(before + 1, clock.return_value)

    def test_validated_states_are_written_after_each_call(self) -> None:
        kind = Kind(Pile, Entity)
        self.assertEqual({"push", "reset", "fail", "end", "quit", "mail"}, batched_methods(kind))
        kind.make_strict()
        self.assertEqual(set(), batched_methods(kind))
        self.assertEqual(set(), batched_methods(Kind(Wallet, Entity)))
