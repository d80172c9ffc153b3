"""A member with the name of a type does not hide it from the annotations before it."""

import unittest
from dataclasses import dataclass
from datetime import date
from typing import Any

from troupe import Entity, InvalidArgument, durable, read
from troupe.test import World


@dataclass
class Item:
    tags: set[str]

    def set(self) -> None: ...


class Mixin:
    counts: dict[str, int]

    def dict(self) -> None: ...


class Todo(Mixin, Entity):
    @dataclass
    class Note:
        text: str = ""

    items: list[Item]
    note: Note = Note()
    due: date | None = None

    @durable
    def add(self, tags: list[str], due: date) -> None:
        self.items.append(Item(set(tags)))
        self.due = due

    @read
    def list(self) -> list[Item]:
        return self.items

    @property
    def date(self) -> str:
        return ""


class HiddenTypes(unittest.TestCase):
    def test_the_kind_runs_and_checks_its_types(self) -> None:
        with World(Todo) as world:
            todo: Any = world(Todo, "a")
            todo.add(["a"], date.max)
            world.reload()
            self.assertEqual([Item({"a"})], todo.list())
            self.assertEqual(date.max, world.state(todo).due)
            self.assertRaises((InvalidArgument, TypeError), todo.add, [1], date.max)
