"""Tests the validation of imported entries."""

import json
import unittest
from dataclasses import dataclass
from typing import Any
from unittest.mock import Mock

from troupe import Entity, Table
from troupe.entity import kind_of
from troupe.frames import invocations_of
from troupe.invocations import Invocations


@dataclass
class Price:
    cents: int = 0


class Shop(Entity, version=1, renamed={"prices": "old"}):
    prices: Table[Price]

    @classmethod
    def upgrade_entry(cls, name: str, value: Any, version: int) -> Any:
        return {"cents": value["euros"] * 100}


def judge(value: Any, version: int = 1, is_exported: bool = False) -> str:
    """Return the result of the call as text."""
    request = {"entries": [["old", "tea", json.dumps(value), version, is_exported]]}
    calls: list[Any] = [["judge", "", request, 0, 1, {}]]
    invocations = invocations_of([[1, "k", "a", {}, 1, False, calls, {}]])
    answer = Invocations({"k": kind_of(Shop)}, Mock(), Mock()).run(*invocations)
    return " ".join(map(str, json.loads(answer)[1][0]))


class Importing(unittest.TestCase):
    def test_readable_entries_are_accepted(self) -> None:
        for result in judge({}), judge({"euros": 1}, 0), judge({"gone": 1}, is_exported=True):
            self.assertRegex(result, "^volatile")

    def test_other_entries_are_named(self) -> None:
        for result, why in (
            (judge({"cents": "12"}), "cents"),
            (judge({"cents": "12"}, is_exported=True), "cents"),
            (judge({"cent": 12}), "did you mean cents"),
            (judge({"euros": "1"}, 0), "cents"),
            (judge({}, 0), "KeyError"),
        ):
            self.assertRegex(result, rf"^refused INVALID_ARGUMENT Shop\.prices\[.tea.\].*{why}")
