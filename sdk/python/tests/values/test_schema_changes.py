"""Tests declared renames, and the answers to `troupe reload --check`."""

import json
import unittest
from dataclasses import dataclass
from typing import Any, cast
from unittest.mock import Mock

from troupe import Entity, durable
from troupe.entity import kind_of
from troupe.faults import Mistake
from troupe.frames import invocations_of
from troupe.invocations import Invocations


def run(cls: type[Entity], state: Any, *calls: tuple[str, str, Any]) -> Any:
    """Return the result of the last call."""
    frames: list[Any] = [[*call, 0, 1, {}] for call in calls]
    answer = Invocations({"k": kind_of(cls)}, Mock(), Mock()).run(
        *invocations_of([[1, "k", "a", state, 0, False, frames]])
    )
    return json.loads(answer)[1][-1]


ADD = ("call", "add", None)


class Account(Entity, renamed={"funds": "cents"}):
    funds: int = 0

    @durable
    def add(self) -> None:
        self.funds += 1


class Renames(unittest.TestCase):
    def test_the_state_keeps_the_old_name(self) -> None:
        for before, after in (
            (None, {"cents": 2}),
            ({"cents": 5}, {"cents": 7}),
            ({"funds": 5}, {"cents": 7}),
            ({"cents": 5, "funds": 1, "x": 1}, {"cents": 7, "funds": 1, "x": 1}),
        ):
            self.assertEqual(after, run(Account, before, ADD, ADD)[2])

    def test_imports_and_the_schema_use_the_old_name(self) -> None:
        self.assertEqual({"cents": 5}, run(Account, {"cents": 5}, ("judge", "", None))[2])
        self.assertEqual("refused", run(Account, {"funds": 5}, ("judge", "", None))[0])
        self.assertEqual(["cents"], list(kind_of(Account).describe()["state"]["properties"]))

    def test_chains_subclasses_and_a_field_called_renamed(self) -> None:
        class Savings(Account, renamed={"c": "b", "b": "a"}):
            c: set[int]
            renamed: bool = True

        after = run(Savings, {"cents": 1, "a": [3]}, ADD)[2]
        self.assertEqual({"cents": 2, "a": [3], "renamed": True}, after)

    def test_mistakes(self) -> None:
        for renamed, text in (
            ({"old": "a"}, "has no field old"),
            ({"a": "b"}, "both be stored"),
            ({"a": "x", "x": "y", "y": "x"}, "cycle"),
            (["a"], "invalid `renamed`"),
        ):

            class Wrong(Entity, renamed=cast("Any", renamed)):
                a: int
                b: int

            self.assertRaisesRegex(Mistake, text, kind_of, Wrong)


@dataclass
class Line:
    count: int = 0


class Cart(Entity, version=1):
    lines: dict[int, list[Line]]
    owner: str

    @classmethod
    def upgrade(cls, state: dict[str, Any], version: int) -> dict[str, Any]:
        return {"owner": state["user"]}

    def expire(self, days: int) -> None:
        raise AssertionError


class Checks(unittest.TestCase):
    def test_findings(self) -> None:
        for item, value, version, wanted in (
            ("state", {"user": "ann"}, 0, []),
            ("state", {"user": "ann"}, 1, [["field_gone", "user"]]),
            ("state", {"n": 0, "x": None}, 1, [["empty_field_gone", "n"]]),
            ("state", {"owner": None}, 1, [["state_invalid", "owner"]]),
            ("state", {"lines": {"1": [{"n": 2}]}}, 1, [["field_gone", "lines.*.*.n"]]),
            ("reminder", {"days": 1}, 0, []),
            ("reminder", None, 0, [["reminder_invalid", "expire"]]),
            ("reminder", {"days": 1, "x": 1}, 0, [["reminder_invalid", "expire"]]),
            ("message", {"days": 1}, 0, [["message_gone", "expire"]]),
        ):
            request = {
                "item": item,
                "name": "expire",
                "json": json.dumps(value),
                "version": version,
            }
            result = run(Cart, None, ("check", "$check", request))
            self.assertEqual(wanted, [finding[:2] for finding in result[1]], result)

    def test_a_state_with_both_names(self) -> None:
        for state, wanted in (
            ({"cents": 1, "funds": 2}, [["field_shadowed", "funds", "cents"]]),
            ({"cents": 1, "funds": 0}, [["empty_field_shadowed", "funds", "cents"]]),
            ({"funds": 2}, []),
        ):
            request = {"item": "state", "json": json.dumps(state)}
            self.assertEqual(wanted, run(Account, None, ("check", "$check", request))[1])

    def test_a_failing_upgrade(self) -> None:
        with self.assertLogs("troupe"):
            result = run(Cart, None, ("check", "$check", {"item": "state", "json": "{}"}))
        self.assertRegex(result[1], "KeyError: 'user' .*test_schema_changes.py")
