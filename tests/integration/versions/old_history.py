"""History beside a node of version 0.4, and the way back to it.

old_history.py BUILD OLD_SOURCE
"""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from children import DEADLINE_S, wait
from node_launcher import Node
from postgres_launcher import Postgres

NEW = Path(sys.argv[1]).absolute() / "bin"
OLD = next(Path(sys.argv[2]).absolute().glob("build/*/bin"), None)
SDK = Path(__file__).absolute().parents[3] / "sdk/python/src"
HISTORY = ", history=keep_history()"
APP = f"""
from troupe import Entity, durable, keep_history

class Doc(Entity{HISTORY}):
    n: int = 0

    @durable
    def add(self) -> int:
        self.n += 1
        return self.n
"""
DOCS = [f"doc/{n}" for n in range(12)]


def serving(url, programs, app, *more):
    options = (f"--store={url}", "--partitions=256", f"--worker={sys.executable} -B -m troupe {app}")
    return Node(programs / "troupe-node", *options, *more, name="new" if programs == NEW else "old").serving()


def troupe(node, *words):
    command = [str(NEW / "troupe"), "--node", node, "--timeout", "30s", *words]
    done = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
    return done.stdout or done.stderr


def add_to_all(node, expected):
    assert {int(troupe(node, "call", doc, "add")) for doc in DOCS} == {expected}


def check_upgrade(url):
    with contextlib.ExitStack() as stack:
        with serving(url, OLD, "plain.py"):
            new = stack.enter_context(serving(url, NEW, "kept.py"))
            add_to_all(new, 1)
            assert "too old for history" in troupe(new, "status")
        wait("recording begins", lambda: "too old for history" not in troupe(new, "status"))
        add_to_all(new, 2)
        assert {troupe(new, "history", doc, "--json").count('"change":') for doc in DOCS} == {1}


def check_forwarded_calls(url):
    """A wildcard of 0.4 matches the new methods, so the node that answers has to refuse."""
    Path("acl").write_text("bind app @anybody\nbind observe @anybody\nallow app doc *\n")
    Path("other.py").write_text(APP.replace(HISTORY, "").replace("Doc", "Other"))
    with serving(url, NEW, "kept.py", "--acl=acl"), serving(url, OLD, "other.py", "--acl=acl") as old:
        wait("the old node stands aside", lambda: "$history" in troupe(old, "status"))
        add_to_all(old, 3)
        for method in "$history", "$clear_history":
            assert "UNAUTHENTICATED" in troupe(old, "call", DOCS[0], method)


def check_rollback(url):
    with serving(url, NEW, "plain.py") as new:
        for doc in DOCS:
            reply = troupe(new, "history", doc, "--clear", "--yes")
            assert json.loads(reply) == {"removed": 2}, reply
    with serving(url, OLD, "plain.py") as old:
        troupe(old, "kinds", "forget", "$history", "--yes")
        add_to_all(old, 4)


def main():
    if OLD is None:
        print("skipped: run tools/dev/old-release first")
        sys.exit(77)
    os.environ["PYTHONPATH"] = str(SDK)
    with tempfile.TemporaryDirectory() as work, Postgres(work) as database:
        os.chdir(work)
        Path("kept.py").write_text(APP)
        Path("plain.py").write_text(APP.replace(HISTORY, ""))
        subprocess.run([NEW / "troupe-node", "migrate", f"--store={database.url()}"], timeout=DEADLINE_S, check=True)
        check_upgrade(database.url())
        check_forwarded_calls(database.url())
        check_rollback(database.url())


main()
