"""Policies beside a node of version 0.4, which does not know them.

old_policies.py BUILD OLD_SOURCE
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import sqlite3
import subprocess
import sys
import tempfile
from pathlib import Path

from children import DEADLINE_S, wait
from node_launcher import Node

NEW = Path(sys.argv[1]).absolute() / "bin"
OLD = next(Path(sys.argv[2]).absolute().glob("build/*/bin"), None)
SDK = Path(__file__).absolute().parents[3] / "sdk/python/src"
ACCESS = ', access=Policy(roles="roles_of", calls={"edit": "member"}, view="member")'
APP = f"""
from troupe import Caller, Entity, NotFound, Policy, durable

class Doc(Entity{ACCESS}):
    text: str = ""

    def roles_of(self, caller: Caller) -> str | None:
        return "member" if caller.name == "ann" else None

    @durable
    def edit(self) -> str:
        self.text = "classified"
        self.publish(self.text)
        return self.text

    @durable
    def notify(self) -> None:
        self.send(Doc, "never").decline()

    @durable
    def decline(self) -> None:
        raise NotFound("no such document")

    def view(self) -> str:
        return self.text
"""


def start(programs: Path, name: str, app: str) -> Node:
    options = ("--store=sqlite:store.db", "--partitions=256", "--acl=acl", f"--worker={sys.executable} -m troupe {app}")
    return Node(programs / "troupe-node", *options, name=name)


def command(node: str, user: str, *words: str) -> list[str]:
    return [str(NEW / "troupe"), "--node", node, "--token-file", user, "--timeout", "30s", *words]


def troupe(node: str, user: str, *words: str) -> str:
    done = subprocess.run(command(node, user, *words), capture_output=True, text=True, timeout=DEADLINE_S, check=False)
    return done.stdout + done.stderr


def partitions(node: str) -> dict[str, tuple[int, int]]:
    """Return how many partitions each node owns, and how many it should own."""
    members = json.loads(troupe(node, "root", "call", "$node/self", "members"))["members"]
    return {each["name"]: (each.get("owned", 0), each.get("proposed", 0)) for each in members}


def is_recorded() -> bool:
    with contextlib.closing(sqlite3.connect("store.db", DEADLINE_S)) as store:
        return "$access.doc" in str(store.execute("SELECT * FROM cluster_meta").fetchall())


def the_owner_decides(old: str, new: str, doc: str) -> None:
    assert "classified" in troupe(old, "ann", "call", doc, "edit")
    for call in ("edit",), ("$get",), ("$view",), ("$view", '{"max_age_ms": 60000}'):
        said = troupe(old, "bob", "call", doc, *call)
        assert "PERMISSION_DENIED" in said, (call, said)

    def has_member_heard() -> bool:
        troupe(old, "ann", "call", doc, "edit")
        return Path("ann.out").read_text().count("classified") >= 20

    with contextlib.ExitStack() as stack:
        for node, user in (old, "bob"), (new, "ann"):
            out = stack.enter_context(Path(f"{user}.out").open("w"))
            watch = command(node, user, "watch", doc.replace("/", ":"))
            stack.callback(stack.enter_context(subprocess.Popen(watch, stdout=out)).kill)
        wait("a member gets events at the new node", has_member_heard)
    assert "classified" not in Path("bob.out").read_text()


def check(old_programs: Path) -> None:
    with contextlib.ExitStack() as stack:
        with start(old_programs, "old", "unprotected.py").serving() as old:
            new = stack.enter_context(start(NEW, "new", "protected.py")).wait_ready()
            wait("both own their share", lambda: [has == due > 0 for has, due in partitions(new).values()] == [True] * 2)
            docs = (f"doc/{n}" for n in range(100))
            doc = next(doc for doc in docs if "PERMISSION_DENIED" in troupe(new, "bob", "call", doc, "edit"))
            the_owner_decides(old, new, doc)
        wait("the policy is recorded", is_recorded)
        with start(old_programs, "late", "unprotected.py").serving() as old:
            wait("the old node stands aside", lambda: "$access.doc" in troupe(old, "root", "status"))
            the_owner_decides(old, new, doc)
            assert partitions(new)["late"] == (0, 0)
            assert "export from node new" in troupe(old, "root", "export", "--all", "all")
            subprocess.run(command(new, "root", "export", "--all", "all"), timeout=DEADLINE_S, check=True)
    with start(old_programs, "refusing", "protected.py") as node:
        node.release()
        wait("the worker is refused", lambda: "the policy of Doc needs the node feature" in node.read_log())
        assert not node.ready.exists()


def downgrade(old_programs: Path) -> None:
    with start(NEW, "new", "protected.py").serving() as new:
        wait("the policy is recorded", is_recorded)
        troupe(new, "ann", "call", "doc/kept", "edit")
        troupe(new, "root", "call", "doc/kept", "notify")
        wait("a row has only a receipt", lambda: "NOT_FOUND" in troupe(new, "root", "outbox", "doc/kept"))
    with start(NEW, "new", "unprotected.py").serving() as new:
        assert "with --free-id" in troupe(new, "root", "purge", "doc/kept", "--yes")
        for entry in "$access.doc", "$keys.doc":
            subprocess.run(command(new, "root", "kinds", "forget", entry, "--yes"), timeout=DEADLINE_S, check=True)
    with start(old_programs, "old", "unprotected.py").serving() as old:
        assert "classified" in troupe(old, "bob", "get", "doc/kept")
        assert "NOT_FOUND" in troupe(old, "bob", "get", "doc/never")
        assert "classified" in troupe(old, "bob", "call", "doc/never", "edit")
        Path("reserved").write_text('{"kind": "doc", "id": "gone", "reserved": true}\n')
        assert "1 rejected" in troupe(old, "root", "import", "reserved")
        assert "NOT_FOUND" in troupe(old, "bob", "get", "doc/gone")


def main() -> None:
    if OLD is None:
        print("skipped: run tools/dev/old-release first")
        sys.exit(77)
    os.environ["PYTHONPATH"] = str(SDK)
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        Path("protected.py").write_text(APP)
        Path("unprotected.py").write_text(APP.replace(ACCESS, ""))
        rules = "bind write ann bob\nbind operate root\n"
        for user in "ann", "bob", "root":
            Path(user).touch(0o600)
            Path(user).write_text(user * 16)
            rules += f"token {hashlib.sha256(user.encode() * 16).hexdigest()} {user}\n"
        Path("acl").write_text(rules)
        downgrade(OLD)  # first, because `check` leaves the row of a killed node, which blocks `forget`
        check(OLD)


main()
