"""Methods that start processes: the children must not act as the worker."""

import os
import signal
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

from children import wait
from node import Node

FORKING = Path(__file__).with_name("forking.py")


class Forks(unittest.TestCase):
    def check(self, node, entity):
        for how in ("fork", "spawn", "forkserver"):
            with self.subTest(how):
                self.assertEqual([13, -signal.SIGTERM], node.call(entity, "processes", how=how))
        codes = {"exit": 7, "raise": 1, "return": 0}
        for hooks in (True, False):
            for how, code in {**codes, "signal": -signal.SIGTERM}.items():
                with self.subTest(hooks=hooks, how=how):
                    self.assertEqual(code, node.call(entity, "leave", hooks=hooks, how=how))
        self.assertEqual([], node.logs)
        self.assertFalse([said for said in node._waiting if "leave" in said or "done" in said])
        wait("the output", lambda: node.printed.count("printed by a child") == 6)
        wait("the log", lambda: node.printed.count("logged by a child") == 6)

    def test_a_worker_without_async_methods(self):
        with tempfile.TemporaryDirectory() as folder:
            app = Path(folder, "app.py")
            path = f"import sys\nsys.path.append({str(FORKING.parent)!r})\n"
            app.write_text(f"{path}from forking import Job\n")
            with closing(Node(app)) as node:
                self.check(node, "job/a")

    def test_an_async_worker(self):
        with closing(Node(FORKING)) as node:
            self.check(node, "async_job/a")

    def test_a_child_does_not_keep_the_connection_of_a_killed_worker(self):
        for hooks in (True, False):
            with self.subTest(hooks=hooks), closing(Node(FORKING)) as node:
                self.addCleanup(os.kill, node.call("job/a", "abandon", hooks=hooks), signal.SIGKILL)
                node.process.kill()
                with self.assertRaises(EOFError):
                    node.receive("done")


if __name__ == "__main__":
    unittest.main()
