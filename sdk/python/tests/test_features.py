"""A worker serves only a node that has the features of 0.5."""

import tempfile
import unittest
from contextlib import closing
from pathlib import Path

from children import wait
from node import PATIENCE, Node

APP = """
from troupe import Entity, read
class A(Entity):
    @read
    async def one(self) -> int: return 1
"""


class Features(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.file = Path(folder.name, "app.py")
        self.file.write_text(APP)

    def test_serves_a_node_with_an_unknown_feature(self) -> None:
        with closing(Node(self.file, welcome=False)) as node:
            node.accept(welcome=False)
            node.welcome("unknown")
            self.assertEqual(1, node.call("a/1", "one"))

    def test_exits_and_names_the_version(self) -> None:
        with closing(Node(self.file, "--reconnect", welcome=False)) as node:
            node.accept(welcome=False)
            node.send({"welcome": {"features": ["view", "tasks", "transactions"]}})
            self.assertEqual(1, node.process.wait(PATIENCE))
            wait("the message", lambda: "needs Troupe 0.5 or later" in node.printed)


if __name__ == "__main__":
    unittest.main()
