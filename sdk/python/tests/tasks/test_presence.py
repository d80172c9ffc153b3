"""The hooks on_watch and on_unwatch."""

import asyncio
import json
import unittest
from typing import Any
from unittest.mock import Mock

from troupe import Entity, Internal
from troupe.entity import kind_of
from troupe.errands import Errands
from troupe.frames import errands_of
from troupe.test import World


class Room(Entity, version=1):
    seen: list[str]

    def on_watch(self, user: str) -> None:
        self.seen.append(f"+{user}")
        self.publish(user)
        assert user != "bad"

    def on_unwatch(self, user: str) -> None:
        self.seen.append(f"-{user}")

    @classmethod
    def upgrade(cls, state: dict[str, Any], version: int) -> dict[str, Any]:
        return {"seen": list(state)}


class Hall(Room, on_watch="arrived"):
    async def arrived(self, user: str) -> None:
        await asyncio.sleep(0)
        self.seen.append(f"hello {user}")


class Paid(Entity):
    seen: list[str]

    def on_watch(self, user: str) -> None:
        self.seen.append(self.key)


class Plain(Entity):
    seen: list[str]


def run(cls: type[Entity], type: str, request: object = None, name: str = "") -> Any:
    """Return the result of a call to an entity that ann is watching."""
    state = {"seen": [], "$watchers": ["ann"]}
    (errand,) = errands_of([[1, "k", "1", state, 0, False, [[type, name, request, 0, 1, {}]]]])
    return json.loads(Errands({"k": kind_of(cls)}, Mock(), Mock()).run(errand))[1][0]


class Presence(unittest.TestCase):
    def test_once_per_user_across_tabs_and_moves(self) -> None:
        with World(Room) as world:
            room = world(Room, "1")
            world.watch(room, "ann")
            world.watch(room, "ann")
            world.unwatch(room, "ann")
            world.move()
            world.advance(minutes=6)
            self.assertEqual((["+ann"], []), (world.state(room).seen, world.reminders(room)))
            world.unwatch(room, "ann")
            world.advance(seconds=10)
            self.assertEqual(["+ann", "-ann"], world.state(room).seen)
            self.assertRaisesRegex(Internal, "room/1 on_watch", world.watch, room, "bad")

    def test_each_users_hook_has_its_own_key_which_a_repetition_keeps(self) -> None:
        def keys(*users: str) -> Any:
            return run(Paid, "watchers", {"users": list(users), "partial": True})[2]["seen"]

        bob, cat = keys("bob", "cat")
        self.assertNotEqual(bob, cat)
        self.assertEqual([cat], keys("cat"))

    def test_a_user_who_disappears_with_the_node(self) -> None:
        with World(Hall) as world:
            hall = world(Hall, "1")
            world.watch(hall, "ann")
            world.unwatch(hall, "ann")
            world.crash()
            world.advance(minutes=6)
            self.assertEqual(["hello ann", "-ann"], world.state(hall).seen)

    def test_a_partial_list_removes_nobody(self) -> None:
        result = run(Room, "watchers", {"users": [], "partial": True})
        self.assertEqual(["read", None, None, []], result)

    def test_a_failing_hook_affects_only_its_user(self) -> None:
        with self.assertLogs("troupe"):
            _, _, state, effects = run(Room, "watchers", {"users": ["bad", "cy"], "partial": False})
        self.assertEqual({"seen": ["-ann", "+cy"], "$watchers": ["bad", "cy"]}, state)
        self.assertEqual([["publish", None, "cy"]], effects[1:])

    def test_the_list_is_hidden_and_kept(self) -> None:
        self.assertEqual({"seen": ["seen"], "$watchers": ["ann"]}, run(Room, "upgrade")[2])
        self.assertEqual(["ann"], run(Room, "judge")[2]["$watchers"])
        state = {"item": "state", "json": '{"$watchers":["ann"]}'}
        self.assertEqual([], run(Plain, "check", state)[1])
        self.assertEqual([], run(Plain, "check", {"item": "reminder", "name": "$watchers"})[1])

    def test_removing_the_hooks_removes_the_list(self) -> None:
        result = run(Plain, "reminder", name="$watchers")
        self.assertEqual([{"seen": []}, [["forget", "$watchers"]]], result[2:])
