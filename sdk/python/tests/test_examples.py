"""The examples, with a node that keeps their states."""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

from node import SOURCE, Node, Refused

EXAMPLES = Path(__file__).parent.parent / "examples"
ENVIRONMENT = {**os.environ, "PYTHONPATH": str(SOURCE)}


class Examples(unittest.TestCase):
    def test_limiter(self) -> None:
        with closing(Node(EXAMPLES / "limiter.py")) as node:
            take = {"per_second": 5, "burst": 2}
            self.assertEqual([0, 0], [node.call("limiter/a", "take", **take) for _ in range(2)])
            self.assertAlmostEqual(0.2, node.call("limiter/a", "take", **take))
            self.assertEqual(0, node.call("limiter/b", "take", **take))
            node.advance(0.2)
            self.assertEqual(0, node.call("limiter/a", "take", **take))
            self.assertEqual("volatile", node.keep)

    def test_chat(self) -> None:
        with closing(Node(EXAMPLES / "chat.py")) as node:
            self.assertEqual(1, node.call("chat/lobby", "say", text="hello"))
            line = {"name": "", "text": "hello"}
            event = {"seq": 1, "value": line}
            self.assertEqual([["put", "lines", 1, line], ["publish", None, event]], node.effects)
            with self.assertRaisesRegex(Refused, "INVALID_ARGUMENT.*1 to 1,000"):
                node.call("chat/lobby", "say", text="")
            self.assertEqual({}, node.states["chat/lobby"])

    def test_each_kind_has_a_policy(self) -> None:
        for file in *EXAMPLES.rglob("*.py"), EXAMPLES.parent / "README.md":
            for line in re.findall(r"class \w+\(Entity.*", file.read_text()):
                self.assertIn("access=", line, file)

    def test_billing(self) -> None:
        command = [sys.executable, "-m", "unittest"]
        subprocess.run(command, cwd=EXAMPLES / "billing", env=ENVIRONMENT, check=True)

    def test_the_readme(self) -> None:
        text = (EXAMPLES.parent / "README.md").read_text()
        with tempfile.TemporaryDirectory(prefix="troupe-") as folder:
            for name, body in re.findall(r"```python (\S+)\n(.*?)```", text, re.DOTALL):
                Path(folder, name).write_text(body)
            done = subprocess.run(
                [sys.executable, "-m", "unittest"], cwd=folder, env=ENVIRONMENT, check=False
            )
        self.assertEqual(0, done.returncode)


if __name__ == "__main__":
    unittest.main()
