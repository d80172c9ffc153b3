"""The version of a worker's code, and its reports that the disk has another."""

import os
import py_compile
import shutil
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

from node import Node

APP = """
from troupe import Entity, read
from part import N
class A(Entity):
    @read
    def n(self) -> int: return N
"""


class Sources(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name, "one")
        self.folder.mkdir()
        (self.folder / "app.py").write_text(APP)
        self.write(1)

    def write(self, n: int) -> None:
        """Change the imported file, but neither its size nor its time."""
        (self.folder / "part.py").write_text(f"N = {n}\n")
        os.utime(self.folder / "part.py", (1, 1))

    def run_in(self, folder: Path) -> tuple[str, int]:
        with closing(Node(folder / "app.py")) as node:
            return node.hello["code"], node.call("a/1", "n")

    def test_depends_on_content_only(self) -> None:
        first = self.run_in(self.folder)
        self.assertEqual(
            first, self.run_in(shutil.copytree(self.folder, self.folder.with_name("two")))
        )
        mode = py_compile.PycInvalidationMode.TIMESTAMP
        py_compile.compile(str(self.folder / "part.py"), invalidation_mode=mode)
        self.write(2)
        code, n = self.run_in(self.folder)
        self.assertNotEqual(first[0], code)
        self.assertEqual(2, n)

    def test_reports_an_edit_and_its_undoing(self) -> None:
        with closing(Node(self.folder / "app.py", welcome=False)) as node:
            node.accept(welcome=False)
            self.write(2)
            node.welcome("stale")
            self.assertEqual([True], node.receive("stale"))
            (self.folder / "part.py").write_text("N = 1\n")
            self.assertEqual([False], node.receive("stale"))


if __name__ == "__main__":
    unittest.main()
