"""Warnings about parents that have no effect."""

import unittest

from troupe import Entity, Policy
from troupe.entity import kind_of
from troupe.loading import Application
from troupe.test import World


class Team(Entity):
    name: str


class Page(Entity, access=Policy(parent=("team", "team"))):
    team: str


class Warnings(unittest.TestCase):
    def test_a_parent_that_gives_no_roles(self) -> None:
        cases: dict[str, list[type[Entity]]] = {"is not among": [Page], "has no": [Page, Team]}
        for why, classes in cases.items():
            text = f"has the parent team, which {why}"
            (warning,) = Application({k.name: k for k in map(kind_of, classes)}, {}).warnings
            self.assertIn(text, str(warning))
            with self.assertWarnsRegex(UserWarning, text), World(*classes):
                pass


if __name__ == "__main__":
    unittest.main()
