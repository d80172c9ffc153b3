"""Classes that use a name of Entity, and parameters that are named like those of `remind`."""

import unittest
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any
from zoneinfo import ZoneInfo

from troupe import Entity, Internal, Refused, Task, durable, task
from troupe.entity import kind_of
from troupe.faults import Mistake
from troupe.test import World

NAMES = ("start_task", "also")
HOOKS = ("on_watch", "on_unwatch", "upgrade_entry")


@task
async def nothing(t: Task) -> None: ...


class _Base(Entity):
    @durable
    def run(self, code: str) -> Any:
        return eval(code)


def kind(members: dict[str, Any], *mixins: type) -> Any:
    return type("Old", (_Base, *mixins), members)


class SharedNames(unittest.TestCase):
    def check(self, cls: Any, code: str, expected: object) -> None:
        self.assertNotIn("watchers", kind_of(cls).describe()["handles"])
        with World(cls) as world:
            old = world(cls, "1")
            self.assertEqual(expected, old.run(code))
            old.run("[Entity.start_task(self, nothing), Entity.cancel_task(self, nothing)]")

    def test_fields(self) -> None:
        for name in NAMES:
            hints = {"__annotations__": {name: int, "other": int}}
            self.check(kind(hints), f"self.{name}", 0)
            self.check(dataclass(kind(hints)), f"self.{name}", 0)
            self.check(kind({**hints, name: 7}), f"self.{name}", 7)

    def test_callable_methods(self) -> None:
        for name in NAMES:
            members = {name: durable(lambda self, user: user)}
            for cls in kind(members), type("Old", (type("Mixin", (), members), _Base), {}):
                self.assertIn(name, kind_of(cls).methods)
                self.check(cls, f"self.{name}('ann')", "ann")

    def test_plain_methods(self) -> None:
        for name in NAMES:
            self.check(kind({name: lambda self, a, b: a + b}), f"self.{name}(1, 2)", 3)

    def test_other_names_are_reserved(self) -> None:
        for name in (*HOOKS, "cancel_task", "on_taken", "on_reread"):
            cls = kind({"__annotations__": {name: int}})
            self.assertRaisesRegex(Mistake, f"{name} is reserved", kind_of, cls)
        cls = kind({"cancel_task": durable(lambda self: None)})
        self.assertRaisesRegex(Mistake, "cancel_task is reserved", kind_of, cls)

    def test_a_callable_method_does_not_become_a_hook(self) -> None:
        for name in HOOKS:
            self.assertRaises(Mistake, kind_of, kind({name: durable(lambda self, user: None)}))

    def test_a_helper_with_the_name_of_a_hook_is_refused(self) -> None:
        for name in HOOKS:
            cls = kind({name: lambda self, a, b: a + b})
            self.assertRaisesRegex(Mistake, f"{name} must be", kind_of, cls)

    def test_a_member_that_entity_would_hide_is_refused(self) -> None:
        for name in (*NAMES, *HOOKS):
            cls = kind({}, type("Mixin", (), {name: lambda self: None}))
            self.assertRaisesRegex(Mistake, "list Mixin before Entity", kind_of, cls)


class Clock(_Base):
    rings: list[str]

    def old(self, cron: str = "", zone: str = "") -> None:
        self.rings.append(f"{cron}|{zone}")

    def ring(self) -> None:
        self.rings.append(f"{datetime.fromtimestamp(self.now, ZoneInfo('UTC')):%d %H:%M}")


class Schedules(unittest.TestCase):
    def rings(self, arguments: str) -> list[str]:
        with World(Clock, now=datetime(2027, 3, 27, tzinfo=UTC)) as world:
            clock = world(Clock, "1")
            clock.run(f"self.remind({arguments})")
            world.advance(hours=40)
            return world.state(clock).rings

    def test_zones(self) -> None:
        daily = "self.ring, cron='0 7 * * *'"
        self.assertEqual(["27 07:00", "28 07:00"], self.rings(daily))
        self.assertEqual(
            ["27 06:00", "28 05:00"], self.rings(f"{daily}, zone=ZoneInfo('Europe/Berlin')")
        )
        self.assertRaisesRegex(Refused, "Mars", self.rings, f"{daily}, zone='Mars'")
        self.assertRaisesRegex(Internal, "without at, after", self.rings, f"{daily}, after=5")

    def test_parameters_called_cron_and_zone(self) -> None:
        self.assertEqual(["a|b"], self.rings("self.old, after=5, cron='a', zone='b'"))
        self.assertEqual(["a|b"], self.rings("self.old, None, 5, None, 'once', '', 'a', 'b'"))
        self.assertEqual(["0 7 28 * *|UTC"], self.rings("self.old, cron='0 7 28 * *', zone='UTC'"))
