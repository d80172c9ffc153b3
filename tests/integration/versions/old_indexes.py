"""Indexes beside a node of version 0.4, and the way back to it.

old_indexes.py BUILD OLD_SOURCE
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
INDEXES = ', indexes={"all": Index(fields=["n"])}'
APP = f"""
from troupe import Entity, Index, durable, soon

class Doc(Entity{INDEXES}):
    n: int = 0

    @durable
    def add(self) -> int:
        self.n += 1
        return self.n

    @soon
    def add_soon(self) -> int:
        return self.add()
"""
DOCS = 12
# The node retries after this error, so the change stays in the trail.
FILL_DISK = """
CREATE FUNCTION no_saves() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
CREATE TRIGGER no_saves BEFORE UPDATE ON troupe.entity FOR EACH ROW EXECUTE FUNCTION no_saves()
"""


def start(url: str, programs: Path, app: str, name: str, *more: str) -> Node:
    options = (f"--store={url}", "--partitions=256", f"--worker={sys.executable} -B -m troupe {app}")
    return Node(programs / "troupe-node", *options, *more, name=name, own_group=True)


def serving(url: str, programs: Path, app: str, *more: str) -> contextlib.AbstractContextManager[str]:
    return start(url, programs, app, "new" if programs == NEW else "old", *more).serving()


def troupe(node: str, *words: str) -> str:
    command = [str(NEW / "troupe"), "--node", node, "--timeout", "30s", *words]
    done = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
    return done.stdout or done.stderr


def add_to_all(node: str, expected: int) -> None:
    assert [int(troupe(node, "call", f"doc/{n}", "add")) for n in range(DOCS)] == [expected] * DOCS


def counts(node: str) -> list[int]:
    return [row["value"]["n"] for row in json.loads(troupe(node, "call", "doc/all", "$query"))["rows"]]


def check(url: str, old_programs: Path) -> None:
    subprocess.run([NEW / "troupe-node", "migrate", f"--store={url}"], timeout=DEADLINE_S, check=True)
    with contextlib.ExitStack() as stack:
        with serving(url, old_programs, "plain.py") as old:
            add_to_all(old, 1)
            new = stack.enter_context(serving(url, NEW, "indexed.py"))
            add_to_all(new, 2)
            assert "node old does not run" in troupe(new, "indexes")
        assert counts(new) == [2] * DOCS
        with serving(url, old_programs, "plain.py") as old:
            wait("the old node stands aside", lambda: "$index.doc.all" in troupe(old, "status"))
            add_to_all(old, 3)
            assert counts(new) == [3] * DOCS
    with serving(url, NEW, "plain.py") as new:
        troupe(new, "indexes", "drop", "doc", "all")
        wait("the index is dropped", lambda: "no kind has an index" in troupe(new, "indexes"))
    with serving(url, old_programs, "plain.py") as old:
        add_to_all(old, 4)


def check_forwarded_query(url: str, old_programs: Path) -> None:
    """A wildcard of 0.4 matches `$query`, so the node that answers has to refuse."""
    Path("acl").write_text("bind app @anybody\nallow app doc *\n")
    Path("other.py").write_text(APP.replace(INDEXES, "").replace("Doc", "Other"))
    with (
        serving(url, NEW, "indexed.py", "--acl=acl"),
        serving(url, old_programs, "other.py", "--acl=acl") as old,
    ):
        assert troupe(old, "call", "doc/0", "$get").count("4") == 1
        reply = troupe(old, "call", "doc/all", "$query")
        assert "UNAUTHENTICATED" in reply, reply
    # Only the new node's rules change, which shows that the refusal came from that node.
    Path("wider").write_text(Path("acl").read_text() + "allow app doc $query\n")
    with (
        serving(url, NEW, "indexed.py", "--acl=wider"),
        serving(url, old_programs, "other.py", "--acl=acl") as old,
    ):
        assert counts(old) == [4] * DOCS


def check_trail(database: Postgres, old_programs: Path) -> None:
    """0.4 would write the state without its index rows."""
    url, same_node = database.url(), ("n1", "--run-folder=run")
    with start(url, NEW, "indexed.py", *same_node) as node:
        address = node.wait_ready()
        assert counts(address) == [4] * DOCS
        database.sql(FILL_DISK)
        assert int(troupe(address, "call", "doc/0", "add_soon")) == 5
        wait("the save fails", lambda: "disk_full" in node.read_log())
    subprocess.run(["flock", "run", "true"], timeout=DEADLINE_S, check=True)
    database.sql("DROP TRIGGER no_saves ON troupe.entity")
    with start(url, old_programs, "plain.py", *same_node) as node:
        wait("the store refuses", lambda: "cannot recover an entity with indexes" in node.read_log())
        node.wait_ready()
    subprocess.run(["flock", "run", "true"], timeout=DEADLINE_S, check=True)
    with start(url, NEW, "indexed.py", *same_node).serving() as address:
        wait("the index has the change", lambda: counts(address) == [5] + [4] * (DOCS - 1))


def main() -> None:
    if OLD is None:
        print("skipped: run tools/dev/old-release first")
        sys.exit(77)
    os.environ["PYTHONPATH"] = str(SDK)
    with tempfile.TemporaryDirectory() as work, Postgres(work) as database:
        os.chdir(work)
        Path("indexed.py").write_text(APP)
        Path("plain.py").write_text(APP.replace(INDEXES, ""))
        check(database.url(), OLD)
        check_forwarded_query(database.url(), OLD)
        check_trail(database, OLD)


main()
