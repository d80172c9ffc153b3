"""The format of items that `upgrade` moves into a collection.

tests/integration/workers has sequences of releases.
"""

import json
import unittest
from dataclasses import dataclass
from typing import Any

from troupe import Entity, Log, Table, entries_of_version
from troupe.entity import kind_of
from troupe.entries.journal import Journal
from troupe.entries.migration import move_entries
from troupe.values.records import Misfit

WRAPPED = [{"n": 12}]


@dataclass
class N:
    n: int


@dataclass
class M:
    m: int


def moved(
    items: Any, entry: Any, *, old: int = 0, version: int = 2, of: Any = Any, **states: Any
) -> list[Any]:
    """Return the entries if `upgrade` makes `items` of the list [12]."""

    class Wallet(Entity, version=version):
        paid: Log[of]
        prices: Table[Any]

        @classmethod
        def upgrade_entry(cls, name: str, value: Any, version: int) -> Any:
            return entry(value, version, name)

    fields = kind_of(Wallet).fields
    before, rest = states.get("before", {"paid": [12]}), states.get("rest", {"prices": {}})
    _, effects = move_entries(fields, before, old, {"paid": items, **rest}, Journal(None))
    return [json.loads(effect)[3] for effect in effects]


def cents(value: int, version: int, _: str) -> int:
    return value * 100 if version < 2 else value


def of_paid(entry: Any) -> Any:
    """Return the hook that leaves other collections alone."""

    def hook(value: Any, version: int, name: str) -> Any:
        return entry(value, version, name) if name == "paid" else value

    return hook


class Moved(unittest.TestCase):
    def test_items_that_upgrade_leaves_alone_get_every_conversion(self) -> None:
        self.assertEqual([1200], moved([12], of_paid(cents)))
        self.assertEqual([1200], moved([12], cents, old=1))
        both = moved([12], lambda n, _, name: n * 100 if name in ("paid", "prices") else n)
        self.assertEqual([1200], both)
        third = of_paid(lambda n, v, _: n * 100 if v == 3 else n)
        self.assertEqual([1200], moved([12], third, version=4))
        self.assertEqual([1200], moved([12], of_paid(lambda n, v, _: {1: n * 100}[v])))
        only_paid = moved([12], lambda n, _, name: n * 100 if name == "paid" else n, old=1)
        self.assertEqual([1200], only_paid)
        self.assertRaises(ZeroDivisionError, moved, [12], lambda n, *_: n / 0)

    def test_so_do_items_that_it_selects_sorts_or_takes_from_another_field(self) -> None:
        before = {"list": {"all": [12, 0, 7]}, "kept": [3]}
        states: Any = {"before": before, "rest": {"kept": [3], "prices": {}}}
        for old in (0, 1):
            self.assertEqual([700, 1200], moved([7, 12], of_paid(cents), old=old, **states))
            self.assertEqual([300], moved([3], of_paid(cents), old=old, **states))

    def test_a_conversion_from_version_0_is_refused_until_the_author_names_the_format(self) -> None:
        def entry(n: int, version: int, _: str) -> int:
            return n * 100 if version < 1 else n

        for version in (1, 2):
            self.assertRaisesRegex(Misfit, "cannot tell", moved, [12], entry, version=version)
            self.assertEqual([1200], moved(entries_of_version(0, [12]), entry, version=version))
            self.assertEqual([12], moved(entries_of_version(1, [12]), entry, version=version))
        self.assertRaisesRegex(Misfit, "cannot tell", moved, [12], lambda n, *_: n * 100, version=1)
        self.assertEqual([12], moved([12], lambda n, *_: n, version=1))
        self.assertEqual([12], moved([12], entry, old=1))

    def test_built_items_are_converted_if_only_that_makes_sense(self) -> None:
        self.assertEqual([{"n": 12, "a": 0}], moved(WRAPPED, lambda item, *_: {**item, "a": 0}))
        self.assertEqual([{"m": 12}], moved(WRAPPED, lambda item, *_: {"m": item["n"]}, of=M))
        self.assertEqual(WRAPPED, moved(WRAPPED, lambda n, *_: {"n": n}, of=N))
        self.assertEqual(WRAPPED, moved(WRAPPED, lambda n, *_: {"n": n}, version=1))

    def test_two_possible_formats_are_refused_until_the_author_names_one(self) -> None:
        self.assertRaisesRegex(Misfit, "entries_of_version.* cannot tell", moved, [1200], cents)
        self.assertRaisesRegex(Misfit, "cannot tell", moved, [12], cents, old=1, rest={})
        self.assertRaisesRegex(Misfit, "cannot tell", moved, [12], cents, version=3, rest={})
        # A release that the entity has slept through may have moved only `prices`.
        self.assertRaisesRegex(Misfit, "cannot tell", moved, [12], cents)
        self.assertRaisesRegex(
            Misfit, "cannot tell", moved, [12], lambda n, *_: n * 100, old=1, version=3
        )
        by_chance = {"paid": [1], "refunds": [100]}
        self.assertRaisesRegex(Misfit, "cannot tell", moved, [100], cents, before=by_chance)
        kept = {"kept": [100, 3], "prices": {}}
        self.assertRaisesRegex(Misfit, "cannot tell", moved, [100], cents, before=kept, rest=kept)
        self.assertRaisesRegex(Misfit, "cannot tell", moved, [1200], cents, rest={})
        self.assertRaisesRegex(Misfit, "cannot tell", moved, [1200], cents, old=1)
        self.assertEqual([1200], moved([1200], cents, old=1, rest={}))
        self.assertEqual([1200], moved(entries_of_version(2, [1200]), cents))
        self.assertEqual([1300], moved(entries_of_version(1, [13]), cents))
        self.assertEqual([], moved(entries_of_version(1, None), cents))
