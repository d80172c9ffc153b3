"""The hooks on_watch and on_unwatch."""

import asyncio
import json
import unittest
from typing import Any
from unittest.mock import Mock

from troupe import Entity, Internal, NotFound
from troupe.entity import kind_of
from troupe.frames import invocations_of
from troupe.invocations import Invocations
from troupe.test import World
from troupe.test.world import _name, _terms


class Room(Entity, version=1):
    seen: list[str]

    def on_watch(self, user: str) -> Any:
        self.seen.append(f"+{user}")
        self.publish(user)
        assert user != "bad"

    def on_unwatch(self, user: str) -> None:
        self.seen.append(f"-{user}")

    @classmethod
    def upgrade(cls, state: dict[str, Any], version: int) -> dict[str, Any]:
        return {"seen": list(state)}


class Hall(Room):
    async def on_watch(self, user: str) -> None:
        await asyncio.sleep(0)
        self.seen.append(f"hello {user}")


class Paid(Entity):
    seen: list[str]

    def on_watch(self, user: str) -> None:
        self.seen.append(self.key)


class Plain(Entity):
    seen: list[str]


def run(
    cls: type[Entity], type: str, request: object = None, name: str = "", table: bool = False
) -> Any:
    """Return the result of a call to an entity that ann is watching."""
    state = {"seen": [], "$watchers": table or ["ann"]}
    (invocation,) = invocations_of(
        [[1, "k", "1", state, 0, False, [[type, name, request, 0, 1, {}]]]]
    )
    return json.loads(Invocations({"k": kind_of(cls)}, Mock(), Mock()).run(invocation))[1][0]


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
            return run(Paid, "watchers", {"users": list(users), "partial": True, "table": False})[
                2
            ]["seen"]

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
        result = run(Room, "watchers", {"users": [], "partial": True, "table": False})
        self.assertEqual(["read", None, None, []], result)

    def test_a_failing_hook_affects_only_its_user(self) -> None:
        with self.assertLogs("troupe"):
            _, _, state, effects = run(
                Room, "watchers", {"users": ["bad", "cy"], "partial": False, "table": False}
            )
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


CROWD = [f"a user with a long name {i:04}" for i in range(60)]


def keys_of(world: World, room: Entity) -> list[str]:
    """Return the keys of the hidden table, which ``World.entries`` does not show."""
    request = '{"name":"$watchers","limit":1000}'
    answer = world._tell("call", _name(room), '"$entries"', request, *_terms(5, None))
    return [entry["key"] for entry in world._answer(*answer)["entries"]]


class Table(unittest.TestCase):
    """A long list is kept in a table."""

    def test_a_crowd_is_announced_once_and_leaves_once(self) -> None:
        for cls, came in (Room, "+"), (Hall, "hello "):
            with self.subTest(cls), World(cls) as world:
                room = world(cls, "1")
                for user in CROWD:
                    world.watch(room, user)
                self.assertEqual(CROWD, keys_of(world, room))
                world.move()
                world.advance(minutes=6)
                world.crash()
                world.advance(minutes=6)
                for user in CROWD:
                    world.unwatch(room, user)
                world.advance(seconds=10)
                expected = [came + user for user in CROWD] + [f"-{user}" for user in CROWD]
                self.assertEqual(expected, world.state(room).seen)
                self.assertRaises(NotFound, keys_of, world, room)

    def test_a_stored_list_moves_to_a_table_of_several_pages(self) -> None:
        gone = [f"gone {i:04}" for i in range(1100)]
        with World(Room) as world:
            room = world(Room, "1")
            world.put(room, {"seen": [], "$watchers": [CROWD[0], *gone]}, version=1)
            world.crash()  # lists are partial for a while
            for user in CROWD:
                world.watch(room, user)
            self.assertEqual([f"+{user}" for user in CROWD[1:]], world.state(room).seen)
            world.advance(minutes=1)
            self.assertEqual([f"-{user}" for user in gone], world.state(room).seen[59:])
            self.assertEqual(CROWD, keys_of(world, room))

    def test_an_imported_state_keeps_the_table_only_if_it_refers_to_it(self) -> None:
        with World(Room) as world:
            room = world(Room, "1")
            for user in CROWD:
                world.watch(room, user)
            world.import_state(room, {"seen": [], "$watchers": True})
            world.watch(room, "ann")
            self.assertEqual(["+ann"], world.state(room).seen)
            world.import_state(room, {"seen": []})
            world.watch(room, "bob")
            self.assertEqual(len(CROWD) + 2, len(world.state(room).seen))

    def test_only_changes_are_written(self) -> None:
        request = {"users": ["bob", "cy"], "partial": False, "table": ["ann", "bob"]}
        _, _, state, effects = run(Room, "watchers", request, table=True)
        self.assertEqual({"seen": ["-ann", "+cy"], "$watchers": True}, state)
        writes = [effect for effect in effects if effect[0] in ("put", "remove")]
        self.assertEqual([["remove", "$watchers", "ann"], ["put", "$watchers", "cy", True]], writes)

    def test_removing_the_hooks_removes_the_table(self) -> None:
        result = run(Plain, "reminder", name="$watchers", table=True)
        effects = [["clear", "$watchers"], ["forget", "$watchers"]]
        self.assertEqual([{"seen": []}, effects], result[2:])
        self.assertEqual([], run(Plain, "check", {"item": "entry", "name": "$watchers"})[1])
