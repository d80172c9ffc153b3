"""The declaration of a history."""

import unittest
from typing import Any

from troupe import Entity, Table, durable, keep_history
from troupe.entity import kind_of
from troupe.faults import Mistake
from troupe.test import World

middleware = ["the author's own"]


class Own(Entity):
    history: list[int]

    @durable
    def middleware(self) -> list[int]:
        self.history.append(7)
        return self.history


class Audited(
    Own, history=keep_history(changes=5, requests=["n"], redact=["card"], after_delete=True)
):
    pass


def declared(cls: type[Entity]) -> Any:
    return kind_of(cls).describe().get("history")


class Declarations(unittest.TestCase):
    def test_own_names_keep_their_meaning(self) -> None:
        self.assertIsNone(declared(Own))
        with World(Own, Audited) as world:
            self.assertEqual([7], world(Own, "1").middleware())
            self.assertEqual([7], world(Audited, "1").middleware())

    def test_the_nearest_declaration_counts_with_stored_names(self) -> None:
        class Heir(Audited, renamed={"card": "pan"}):
            card: str

        class Other(Audited):
            any_name = keep_history(days=2)

        expected = {
            "changes": 5,
            "days": 30,
            "requests": ("n",),
            "redact": ["card", "pan"],
            "after_delete": True,
        }
        self.assertEqual(expected, declared(Heir))
        self.assertEqual(2, declared(Other)["days"])

    def test_a_renamed_field_is_redacted_in_any_spelling(self) -> None:
        class Wallet(Entity, renamed={"saved_cards": "pans"}):
            kept = keep_history(redact=["savedCards"])
            saved_cards: list[str]

        self.assertIn("pans", declared(Wallet)["redact"])

    def test_a_renamed_collection_is_redacted_under_its_stored_name(self) -> None:
        class Wallet(Entity, renamed={"cards": "pans"}, history=keep_history(redact=["cards"])):
            cards: Table[int]

        self.assertEqual(["cards", "pans"], declared(Wallet)["redact"])

    def test_invalid_declarations_are_refused(self) -> None:
        invalid: dict[str, Any] = {
            "changes": [0, True],
            "days": [1.5, 3651],
            "requests": ["n"],
            "redact": ["card", [""], None],
            "after_delete": [1],
        }
        for name, values in invalid.items():
            for value in values:
                self.assertRaisesRegex(ValueError, name, keep_history, **{name: value})
        self.assertRaisesRegex(ValueError, "'a,b'.* comma", keep_history, redact=["a,b"])
        self.assertRaisesRegex(
            Mistake, "invalid history", declared, type("A", (Entity,), {}, history=True)
        )
        twice = type("A", (Entity,), {"a": keep_history(days=1)}, history=keep_history())
        self.assertRaisesRegex(Mistake, "twice", declared, twice)
