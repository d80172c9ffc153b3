"""Runs examples straight from the guides to transactions, collections, tasks and messages."""

import contextlib
import io
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any
from unittest.mock import Mock

from children import DEADLINE_S
from client_cluster import Cluster, needs_nodes

from troupe import Entity, durable
from troupe.test import World

GUIDES = Path(__file__).resolve().parents[3] / "docs/guides"


def blocks(guide: str, label: str) -> str:
    """Return the text of all code blocks whose opening line has this language and label."""
    page = (GUIDES / f"{guide}.md").read_text()
    return "".join(re.findall(rf"(?ms)^```{re.escape(label)}\n(.*?)^```$", page))


def execute(code: str, **names: Any) -> dict[str, Any]:
    names["__name__"] = __name__
    exec(code, names)  # noqa: S102
    return names


@needs_nodes
class Examples(unittest.TestCase):
    def test_transactions(self) -> None:
        folder = Path(tempfile.mkdtemp(prefix="troupe-"))
        cluster = Cluster(1, "--worker", f"{sys.executable} -m troupe app.py", folder=folder)
        for name in ("app.py", "client.py", "failures.py", "profiles.py"):
            code = blocks("transactions", f"python {name}")
            self.assertTrue(code, name)
            (folder / name).write_text(code.replace("127.0.0.1:7700", cluster.address))
        command = [sys.executable, "-c", "import client, failures, profiles"]
        with cluster:
            output = subprocess.check_output(command, cwd=folder, text=True, timeout=DEADLINE_S)
        self.assertEqual(blocks("transactions", "text refusal") + "1 100\n", output)

    def test_paging_through_a_table(self) -> None:
        guide = execute(blocks("collections", "python"))
        with World(guide["Catalog"]) as world, contextlib.redirect_stdout(io.StringIO()) as output:
            for n in range(101):
                world(guide["Catalog"], "shop").put(f"{n:03}", n)
            guide["print_prices"](world)
        self.assertEqual([f"{n:03} {n}" for n in range(101)], output.getvalue().splitlines())

    def test_a_stub(self) -> None:
        class Gig(Entity):
            @durable
            def hold_seat(self, seatNumber: int) -> dict[str, int]:
                return {"freeSeats": 100 - seatNumber}

        fan = execute(blocks("messages", "python stub"))["Fan"]
        with World(fan, Gig) as world:
            self.assertEqual(93, world(fan, "ann").hold("1"))

    def test_the_imports_of_tasks_are_complete(self) -> None:
        code = blocks("tasks", "python imports") + blocks("tasks", "python")
        execute(code, troupe=Mock(watch=Mock(return_value=[])))


if __name__ == "__main__":
    unittest.main()
