"""Deleted entities stay deleted, a failed view fails alone, and World reports the node's errors."""

import unittest
import uuid
from dataclasses import field
from typing import Any

from troupe import Entity, FailedPrecondition, Internal, Table, durable, volatile
from troupe.test import World


class Project(Entity):
    name: str
    code: str = field(default_factory=lambda: uuid.uuid4().hex)
    notes: Table[int]

    @durable
    def rename(self, name: str) -> None:
        self.name = name

    @durable
    def erase(self) -> None:
        self.delete()

    @durable
    def ignore(self) -> None: ...

    @volatile
    def glance(self) -> None: ...

    @durable
    def tidy(self) -> None:
        self.notes.delete("a")
        self.forget(self.ignore)
        self.publish("tidied")
        self.send(Issue, "told").count()

    @durable
    def note(self) -> None:
        self.notes.set("a", 1)

    @durable
    def plan(self) -> None:
        self.remind(self.ignore, after=3600)

    def view(self) -> str:
        return self.name


class Issue(Entity):
    n: int

    @durable
    def count(self) -> None:
        self.n += 1

    @durable
    def tell(self, method: str) -> None:
        getattr(self.send(Project, "1"), method)()

    @durable
    def include(self) -> None:
        self.also(Project, "1").ignore()

    @durable
    def lock(self) -> None:
        raise FailedPrecondition("the issue is locked")


class Page(Entity):
    size: int

    @durable
    def resize(self, size: int) -> None:
        self.size = size

    @durable
    def plan(self) -> None:
        self.remind(self.close, after=60)

    def close(self) -> None:
        self.also(Issue, "1").lock()

    def view(self) -> str:
        if self.size < 0:
            raise ValueError("a negative size")
        return "x" * self.size


class Deleted(unittest.TestCase):
    def setUp(self) -> None:
        self.world = self.enterContext(World(Project, Issue))
        self.project: Any = self.world(Project, "1")
        self.issue: Any = self.world(Issue, "1")

    def delete(self) -> None:
        self.project.rename("Eng")
        self.project.erase()

    def test_what_changes_nothing_leaves_an_entity_deleted(self) -> None:
        self.delete()
        for method in ("ignore", "glance", "tidy"):
            self.issue.tell(method)
            getattr(self.project, method)()
            self.assertFalse(self.world.exists(self.project), method)
            self.world.move()
        self.issue.include()
        self.assertFalse(self.world.exists(self.project))
        self.assertEqual(2, self.world.state(self.world(Issue, "told")).n)

    def test_a_field_an_entry_or_a_reminder_creates_it_again(self) -> None:
        for change in (lambda: self.project.rename("Ops"), self.project.note, self.project.plan):
            self.delete()
            self.issue.tell("ignore")
            change()
            self.world.move()
            self.assertTrue(self.world.exists(self.project))

    def test_only_a_call_creates_a_new_entity_without_a_change(self) -> None:
        self.issue.tell("ignore")
        self.assertFalse(self.world.exists(self.project))
        self.project.ignore()
        self.assertTrue(self.world.exists(self.project))


class Reports(unittest.TestCase):
    def test_a_failed_view_is_reported_and_keeps_the_change(self) -> None:
        with World(Page, Issue) as world:
            page: Any = world(Page, "1")
            for size, why in ((70_000, "70,002 bytes"), (-1, "a negative size")):
                with self.assertRaisesRegex(Internal, f"page/1 view: .*{why}"):
                    page.resize(size)
                self.assertEqual(size, world.state(page).size)
                with self.assertRaisesRegex(Internal, f"the view of page/1 failed: .*{why}"):
                    world.view(page)
                page.resize(1)
                self.assertEqual("x", world.view(page))

    def test_a_refused_transaction_of_a_reminder_is_reported(self) -> None:
        with World(Page, Issue) as world:
            world(Page, "1").plan()
            with self.assertRaisesRegex(Internal, "issue/1 refused .* the issue is locked"):
                world.advance(hours=24)
