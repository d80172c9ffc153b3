"""The accounts of the login example, in virtual time. tests/integration has its server."""

import re
import sys
import unittest
from pathlib import Path

from troupe import ResourceExhausted, Unauthenticated
from troupe.test import World

sys.path.insert(0, str(Path(__file__).parent.parent / "examples"))
from login.accounts import Account


class Accounts(unittest.TestCase):
    def test_the_brake_grows_and_is_forgotten(self) -> None:
        with World(Account) as world:
            nobody = world(Account, "nobody", trusted=True)
            self.assertEqual([""] * 5, [nobody.attempt() for _ in range(5)])
            for wait in (30, 60, 120, 240, 480, 900, 900):
                world.advance(seconds=wait - 2)
                self.assertRaises(ResourceExhausted, nobody.attempt)
                world.advance(seconds=2)
                nobody.attempt()
            world.advance(hours=25)
            self.assertEqual(0, world.state(nobody).tries)

    def test_sessions_end_and_make_room(self) -> None:
        with World(Account) as world:
            ann = world(Account, "ann", trusted=True)
            ann.create("hash")
            for number in range(21):
                ann.begin(str(number))
                world.advance(seconds=1)
            self.assertRaises(Unauthenticated, ann.check, "0")
            world.advance(hours=13 * 24)
            ann.check("1")
            world.advance(hours=24)
            self.assertRaises(Unauthenticated, ann.check, "20")
            self.assertEqual("hash", ann.attempt())

    def test_the_guide_quotes_the_example(self) -> None:
        root = Path(__file__).parents[3]
        pages = "docs/guides/access.md", "docs/guides/authentication.md"
        text = "".join((root / page).read_text() for page in pages)
        quotes = re.findall(r"```(?:python|ts) (\S+)\n(.*?)```", text, re.DOTALL)
        self.assertTrue(quotes)
        for file, quote in quotes:
            self.assertIn(" ".join(quote.split()), " ".join((root / file).read_text().split()))


if __name__ == "__main__":
    unittest.main()
