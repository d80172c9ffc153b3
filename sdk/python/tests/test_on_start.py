"""`on_start` runs at every load. It creates no entity, and disturbs no reminder."""

import unittest
from typing import Any

from troupe import Entity, durable, read
from troupe.test import World

HOUR = 3600
NOW = 1_900_000_000 // HOUR * HOUR


class Feed(Entity):
    runs: int

    def on_start(self) -> None:
        self.remind(self.poll, at=NOW + HOUR if self.id == "fixed" else None, every=HOUR)

    def poll(self) -> None:
        self.runs += 1

    @durable
    def open(self) -> None: ...

    @read
    def look(self) -> None: ...


class OnStart(unittest.TestCase):
    def test_a_reminder_runs_on_time_once_the_entity_exists(self) -> None:
        with World(Feed, now=NOW) as world:
            feeds: list[Any] = [world(Feed, id) for id in ("plain", "fixed", "read")]
            feeds[0].open()
            feeds[1].open()
            feeds[2].look()
            world.advance(hours=6.5)
            self.assertEqual([6, 6, 0], [world.state(feed).runs for feed in feeds])
            self.assertFalse(world.exists(feeds[2]))
