"""The kinds of transaction_tables.py. Person has a map, and Clerk has none."""

import os
from typing import Any

from troupe import Entity, OutOfRange, durable, read, soon, transaction


class Located(Entity):
    @read
    def node(self) -> str:
        return os.environ["NODE"]


class Person(Located):
    email: str
    age: int
    team: int | None

    @durable
    def edit(self, fields: dict[str, Any], clerk: str = "") -> None:
        for name, value in fields.items():
            setattr(self, name, value)
        if clerk:
            self.also(Clerk, clerk).file()

    @soon
    def edit_soon(self, fields: dict[str, Any]) -> None:
        self.edit(fields)

    @transaction
    def edit_checked(self, fields: dict[str, Any]) -> None:
        self.edit(fields)


class Clerk(Located):
    files: int

    @durable
    def file(self, person: str = "", fields: dict[str, Any] | None = None) -> int:
        self.files += 1
        if person:
            self.also(Person, person).edit(fields or {})
        return self.files

    @durable
    def decline(self) -> None:
        raise OutOfRange("closed")
