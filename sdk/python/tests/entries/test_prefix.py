"""Reads by prefix, on a node."""

import unittest
from typing import Any

from troupe import Entity, InvalidArgument, Log, Table, durable
from troupe.test import World


class Index(Entity):
    keys: Table[int]
    lines: Log[int]

    @durable
    async def run(self, add: list[str], ranges: list[dict[str, str]]) -> list[list[str]]:
        for key in add:
            self.keys.set(key, 1)
        return [
            [key for key, _ in await self.keys.first(1000, **r) + await self.keys.last(1, **r)]
            for r in ranges
        ]

    @durable
    async def of_log(self) -> None:
        await self.lines.first(1, prefix="1")


class Prefix(unittest.TestCase):
    def test_it_selects_exactly_the_keys_that_start_with_it(self) -> None:
        edges = ["", *"\0ab\x7f\x80\ud7ff\ue000\uffff\U00010000\U0010ffff"]
        long = ["a" + "\U0010ffff" * 127 + "\uffff", "b" * 511 + "\x7f", "b" * 510 + "c"]
        keys = sorted({a + b for a in edges for b in edges} | {*long})
        ranges = [{"prefix": key} for key in keys]
        for bound in edges:
            ranges += [{"prefix": "a", name: f"a{bound}"} for name in ("after", "before")]
            ranges += [{"prefix": "b", "after": bound, "before": "\x7f"}]
        expected = []
        for r in ranges:
            found = [k for k in keys if k.startswith(r["prefix"])]
            found = [k for k in found if "after" not in r or k > r["after"]]
            found = [k for k in found if "before" not in r or k < r["before"]]
            expected.append(found + found[-1:])
        with World(Index) as world:
            index: Any = world(Index, "a")
            self.assertEqual(expected, index.run(keys, ranges))
            world.reload()
            self.assertEqual(expected, index.run([], ranges))
            self.assertRaisesRegex(InvalidArgument, "only a table", index.of_log)
