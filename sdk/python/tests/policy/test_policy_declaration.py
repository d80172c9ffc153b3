"""How a class declares its policy, and which declarations stop the worker."""

import unittest
from enum import Enum
from types import SimpleNamespace
from typing import Any
from uuid import UUID

from troupe import Entity, Policy, Table, durable
from troupe.entity import kind_of
from troupe.faults import Mistake


class Base(Entity):
    up: UUID | None = None
    tags: list[str]
    members: Table[str]

    @durable
    def open(self) -> None: ...

    @durable(internal=True)
    def tidy(self) -> None: ...


class Role(str, Enum):
    OWNER = "owner"


class Folder(Base, access=Policy(parent=("folder", "up"), calls={"open": [Role.OWNER, "@self"]})):
    pass


class Declaration(unittest.TestCase):
    def test_the_nearest_class_wins(self) -> None:
        class Heir(Folder):
            pass

        class Other(Heir, access=Policy(parent=(Heir, "up"), view="b")):
            pass

        self.assertEqual(
            {"calls": {"open": "@self owner"}, "view": "", "output": "", "parent": "folder"},
            kind_of(Heir).describe()["policy"],
        )
        self.assertEqual(
            {"calls": {}, "view": "b", "output": "", "parent": "heir"},
            kind_of(Other).describe()["policy"],
        )
        self.assertNotIn("policy", kind_of(Base).describe())

    def test_a_parent_can_have_a_uuid(self) -> None:
        rules, id = kind_of(Folder).policy, UUID(int=7)
        assert rules is not None
        self.assertEqual(
            ["", str(id)], [rules.parent_id(SimpleNamespace(up=up)) for up in (None, id)]
        )

    def test_invalid_options_are_errors(self) -> None:
        cases: list[tuple[Any, str]] = [
            ({}, "expected access=Policy"),
            (Policy(roles="none"), "the name of a method"),
            (Policy(roles="open"), r"def open\(self, caller\)"),
            (Policy(calls={"close": "a"}), "has no method close"),
            (Policy(calls={"tidy": "a"}), "is internal"),
            (Policy(view="@users"), "built-in roles are"),
            (Policy(view="a b"), "without spaces"),
            (Policy(output="é" * 32), "1 to 63 bytes"),
            (Policy(view=[f"r{i}" for i in range(33)]), "32 roles at most"),
            (Policy(parent=("Org", "up")), "a kind and a field"),
            (Policy(parent=("org", "down")), "not a field"),
            (Policy(parent=("org", "members")), "not a field"),
            (Policy(parent=("org", "tags")), "must hold a str"),
        ]
        for policy, error in cases:

            class Wrong(Base, access=policy):
                pass

            with self.subTest(error), self.assertRaisesRegex(Mistake, error):
                kind_of(Wrong)

    def test_a_policy_in_the_body_is_an_error(self) -> None:
        class Wrong(Base):
            access = Policy()

        with self.assertRaisesRegex(Mistake, r"Wrong\.access is a policy in the class body"):
            kind_of(Wrong)


if __name__ == "__main__":
    unittest.main()
