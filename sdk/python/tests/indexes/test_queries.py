"""Queries in a world, and from both clients on a real node."""

import asyncio
import re
import shlex
import sys
import unittest
from decimal import Decimal
from pathlib import Path
from threading import Timer
from types import ModuleType
from typing import Any

import shows
from client_cluster import Cluster, needs_nodes
from shows import Club, Show, day

from troupe import AsyncClient, Client, InvalidArgument, Page, PermissionDenied, Row
from troupe.indexes.query import Query
from troupe.test import World

CITY = "/../a b+c&limit=1?:#%,'ü".ljust(254, "x")  # 255 bytes
PATIENT = ("--worker-wait", "3m", "--worker-timeout", "1m", "--lease-ttl", "1m")


def ids(page: Page | None) -> str:
    assert page is not None
    return "".join(row.id for row in page.rows)


class InWorld(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World(Club, Show)
        self.addCleanup(self.world.close)
        for id, n in ("a", 3), ("b", 1), ("c", 2):
            self.world(Show, id).plan("rome", day(n), club=id)
        self.club = self.world(Club, "a", trusted=True)

    def query(self, eq: Any = "rome", **options: Any) -> Page:
        return self.world.query(Show, "by_city", eq=eq, **options)

    def test_bounds_pages_and_values(self) -> None:
        first = self.query(limit=1)
        self.assertEqual([Row("b", {"starts": day(1), "price": Decimal("1.50")})], first.rows)
        rest = self.query(after=first.next)
        self.assertEqual(("ca", None), (ids(rest), rest.next))
        self.assertEqual("ac", ids(self.query(from_=day(2).date(), reverse=True)))
        self.assertEqual("bc", ids(self.query(from_=None, to=(day(2), "d"))))
        by_name = self.world.query("show", "by_city", eq="rome")
        self.assertEqual("1.50", by_name.rows[0].value["price"])

    def test_a_wrong_option_is_refused(self) -> None:
        wrong: dict[str, list[Any]] = {
            "eq": [None, "", ["rome"], 1.5, "x" * 256, "\ud800"],
            "from_": [float("nan"), Decimal(1), [1, 2, 3]],
            "limit": [0, 1001, "5"],
            "after": ["?", 7],
        }
        for name, values in wrong.items():
            for value in values:
                self.assertRaises(InvalidArgument, self.query, **{name: value})
        self.assertRaisesRegex(TypeError, "unknown query option `city`", self.query, city="oslo")

    def test_only_a_stale_page_may_have_other_types(self) -> None:
        read = Query(Show, "by_city", {}).read_reply
        reply = {"rows": [{"id": "a", "value": {"starts": []}}], "next": None}
        self.assertRaisesRegex(TypeError, "Show.by_city has an unexpected value", read, reply)
        self.assertEqual({"starts": []}, read({**reply, "stale": True}).rows[0].value)

    def test_imports_and_stored_states_reach_the_index(self) -> None:
        self.world.import_state(self.world(Show, "d"), {"city": "rome"})
        self.world.put(self.world(Show, "e"), {"city": "rome"})
        self.assertEqual("debca", ids(self.query()))

    def test_tasks_need_no_role(self) -> None:
        self.club.search()
        self.assertEqual(["a", "a"], self.world.state(self.club).found)

    def test_a_live_query_follows_changes_until_its_role_is_revoked(self) -> None:
        world = self.world
        for start in world.query, world.watch_query:
            self.assertRaises(PermissionDenied, start, Show, "by_club", eq="a", caller="ann")
        self.club.set_owner("ann")
        watcher = world.watch_query(Show, "by_club", eq="a", caller="ann")
        self.assertEqual("a", ids(watcher.page))
        world(Show, "c").plan("rome", day(1), club="a")
        world.advance(seconds=0.5)
        self.assertEqual("ac", ids(watcher.page))
        self.club.set_owner("bob")
        world.advance(seconds=5)
        self.assertIsInstance(watcher.error, PermissionDenied)
        self.assertIsNone(watcher.page)


class Guide(unittest.TestCase):
    def test_the_examples(self) -> None:
        page = (Path(__file__).resolve().parents[4] / "docs/guides/queries.md").read_text()
        blocks = dict(re.findall(r"(?ms)^```python (\w+)\n(.*?)^```$", page))
        names = vars(sys.modules.setdefault("query_guide", ModuleType("query_guide")))
        for label in "kind", "policy", "test":
            exec(blocks[label], names)  # noqa: S102
        with World(names["Gig"], names["Booking"], names["Org"]) as world:
            world(names["Gig"], "1").announce("Jazz", "berlin", day(7))
            exec(blocks["query"], names := names | {"troupe": world})  # noqa: S102
            self.assertEqual(["Jazz"], names["titles"])
            self.assertEqual([], world.query("booking", "mine", eq="ann", caller="ann").rows)


@needs_nodes
class OnNode(unittest.TestCase):
    def test_both_clients(self) -> None:
        worker = shlex.join([sys.executable, "-m", "troupe", shows.__file__])
        with (
            Cluster(1, "--worker", worker, *PATIENT) as cluster,
            Client(cluster.address, timeout=120) as troupe,
        ):
            deadline = Timer(300, troupe.close)
            deadline.start()
            self.addCleanup(deadline.cancel)
            troupe(Show, "a").plan(CITY, day(1))
            with troupe.watch_query(Show, "by_city", eq=CITY, from_=[day(2), "&"]) as pages:
                self.assertEqual("", ids(next(pages)))
                troupe(Show, "b").plan(CITY, day(2))
                self.assertEqual("ab", ids(troupe.query(Show, "by_city", eq=CITY)))
                self.assertRaises(InvalidArgument, next, troupe.watch_query(Show, "by_city"))
                self.assertEqual(day(2), next(pages).rows[0].value["starts"])
            self.assertEqual([], list(pages))
            asyncio.run(asyncio.wait_for(self.use_async(cluster.address), 120))

    async def use_async(self, address: str) -> None:
        async with AsyncClient(address, timeout=120) as troupe:
            first = await troupe.query(Show, "by_city", eq=CITY, limit=1)
            async with troupe.watch_query(Show, "by_city", eq=CITY, after=first.next) as pages:
                self.assertEqual("b", ids(await anext(pages)))
                await troupe(Show, "c").plan(CITY, day(3))
                self.assertEqual("bc", ids(await anext(pages)))
            self.assertEqual([], [page async for page in pages])
