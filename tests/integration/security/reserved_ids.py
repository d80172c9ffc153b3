"""A deleted parent's ID stays reserved after calls from its children, purges and exports.

reserved_ids.py BUILD
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import sqlite3
import subprocess
import sys
import tempfile
from pathlib import Path

from children import DEADLINE_S, wait
from node_launcher import Node

BIN = Path(sys.argv[1]).absolute() / "bin"
SDK = Path(__file__).absolute().parents[3] / "sdk/python/src"
WORKER = f"{sys.executable} -B -m troupe app.py"
APP = """
from troupe import Entity, NotFound, Policy, Table, durable, read

class Tenant(Entity, access=Policy(calls={"make": "@anybody", "drop": "@anybody"})):
    count: int = 0

    @durable
    def make(self) -> None:
        self.count += 1

    @durable
    def decline(self) -> None:
        raise NotFound("no such tenant")

    @durable
    def drop(self) -> None:
        self.delete()

class Room(Entity, access=Policy(parent=(Tenant, "tenant"), calls={"look": "@anybody"})):
    tenant: str = ""

    @read
    def look(self) -> None:
        pass

    @durable
    def make(self) -> None:
        self.tenant = "gone"

    @durable
    def drop(self) -> None:
        self.delete()

class Note(Entity, access=Policy(parent=(Room, "room"), calls={"make": "@anybody", "drop": "@anybody"}, view="member")):
    room: str = ""
    lines: Table[int]

    @durable
    def make(self) -> None:
        self.room = "1"
        self.lines.set("a", 1)

    @durable
    def remake(self) -> None:
        self.make()

    @durable
    def drop(self) -> None:
        self.delete()

class Branch(Entity, access=Policy(parent=(Tenant, "tenant"), calls={"make": "@anybody"})):
    tenant: str = ""

    @durable
    def make(self) -> None:
        self.tenant = "live"

class Aisle(Entity, access=Policy(parent=(Branch, "branch"), calls={"make": "@anybody"})):
    branch: str = ""

    @durable
    def make(self) -> None:
        self.branch = "1"

class Relay(Entity):
    @durable
    async def run(self, how: str, kind: str, id: str, method: str) -> None:
        reply = getattr(getattr(self, how)(globals()[kind], id), method)()
        if how == "ask":
            await reply
"""
MAP = """-- kind: tenant
-- out
UPDATE tenants SET count = s.state->>'count' FROM state s WHERE tenants.id = s.id;
"""


def serving(store: str, *options: str) -> contextlib.AbstractContextManager[str]:
    return Node(BIN / "troupe-node", f"--store=sqlite:{store}.db", f"--worker={WORKER}", *options, name=store).serving()


def troupe(node: str, *words: str, code: int | None = 0) -> str:
    command = [BIN / "troupe", "--node", node, "--timeout", "30s", *words]
    done = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
    assert code in (None, done.returncode), done
    return done.stdout + done.stderr


def relay(node: str, how: str, entity: str, method: str, code: int = 0) -> str:
    kind, name = entity.split("/")
    request = {"how": how, "kind": kind.title(), "id": name, "method": method}
    return troupe(node, "call", f"relay/{name}", "run", json.dumps(request), code=code)


def assert_reserved(node: str) -> None:
    assert "its ID is reserved" in troupe(node, "call", "tenant/gone", "make", code=1)


def entities_cannot_recreate_an_open_parent(node: str) -> None:
    for method in "make", "drop":
        troupe(node, "call", "tenant/gone", method)
    for how in "ask", "also":
        assert "its ID is reserved" in relay(node, how, "tenant/gone", "make", code=1)
    relay(node, "send", "tenant/gone", "make")
    wait("the message is parked", lambda: "PERMISSION_DENIED" in troupe(node, "outbox", "relay/gone", code=None))
    assert_reserved(node)


def entities_can_recreate_other_kinds(node: str) -> None:
    for entity in "room/1", "note/1":
        for method in "make", "drop":
            relay(node, "ask", entity, method)
    relay(node, "ask", "room/1", "make")
    assert "its ID is reserved" in relay(node, "ask", "note/1", "make", code=1)  # the rule holds for the relay's client
    relay(node, "ask", "note/1", "remake")


def a_purge_needs_a_confirmation(node: str) -> None:
    everywhere = ("--everywhere", "--store", "sqlite:source.db")
    assert "with --free-id" in troupe(node, "purge", "tenant/gone", "--yes", code=1)
    for options in everywhere, ("--record", "record"), ("--record", "record", *everywhere):
        assert "nothing was removed: a stranger" in troupe(node, "purge", "tenant/gone", "--yes", *options, code=1)
    assert not Path("record").exists()
    assert "with --free-id" in troupe(node, "call", "tenant/gone", "$purge", '{"free_id": false}', code=1)
    assert_reserved(node)
    for purge in (
        ("purge", "tenant/freed", "--yes", "--free-id", *everywhere),
        ("call", "tenant/freed", "$purge", '{"free_id": true}'),
    ):
        for method in "make", "drop":
            troupe(node, "call", "tenant/freed", method)
        troupe(node, *purge)
    for entity in "room/2", "note/3":  # not claimable
        relay(node, "ask", entity, "make")
        troupe(node, "purge", entity, "--yes")


def export(node: str) -> None:
    troupe(node, "call", "tenant/live", "make")
    troupe(node, "call", "note/2", "drop")  # has no children
    relay(node, "ask", "room/1", "drop")  # leaves the kind without states
    relay(node, "send", "tenant/never", "decline")  # leaves a row with only a receipt
    wait("the message is parked", lambda: "NOT_FOUND" in troupe(node, "outbox", "relay/never", code=None))
    summary = json.loads(troupe(node, "export", "--all", "--drop-pending", "all", "--json"))
    assert (summary["reserved"], summary["kinds"]["tenant"]) == ({"room": 1, "tenant": 1}, 1), summary
    assert any("tasks" in line for line in summary["left_out"]), summary
    assert summary["entities"] == sum(summary["kinds"].values()), summary
    assert json.loads(Path("all/manifest.json").read_text())["format"] == 3
    assert "gone" not in troupe(node, "list", "tenant") + troupe(node, "export", "tenant")
    troupe(node, "reload", "--check", "--export", "all", "--worker", WORKER)
    assert "use a newer troupe" in troupe(node, "call", "$node/self", "list", code=1)
    troupe(node, "purge", "--tombstones", "--older", "90d", "--yes")
    relay(node, "ask", "room/3", "make")
    for entity in "branch/1", "aisle/1":
        troupe(node, "call", entity, "make")
    troupe(node, "export", "--all", "--drop-pending", "family")


def a_rollback_keeps_the_id(pattern: str, folder: str) -> None:
    """Remove the policies that start with the pattern."""
    Path("app.py").write_text(re.sub(rf", access=Policy\({pattern}.*:", "):", APP))
    with serving("source") as node:
        assert "with --free-id" in troupe(node, "purge", "tenant/gone", "--yes", code=1)
        said = relay(node, "ask", "tenant/gone", "make", code=1)
        assert "its ID is reserved" in said, said
        assert json.loads(troupe(node, "export", "--all", "--drop-pending", folder, "--json"))["reserved"]["tenant"] == 1
        assert "needs its parent" in troupe(node, "import", "room", folder, code=2)
        assert "whose states do not come first" in troupe(node, "import", folder, code=2)
    Path("app.py").write_text(APP)


def a_role_without_list_is_refused_early() -> None:
    Path("acl").write_text("bind eraser @anybody\nallow eraser $node kinds\nallow eraser tenant $purge\n")
    Path("acl").chmod(0o600)
    with serving("source", "--acl=acl") as node:
        assert "with --free-id" in troupe(node, "purge", "tenant/gone", "--yes", "--record", "record", code=1)
    assert not Path("record").exists()


def a_mapped_parent_needs_a_confirmation(node: str) -> None:
    with contextlib.closing(sqlite3.connect("other.db", timeout=DEADLINE_S)) as db:
        db.execute("CREATE TABLE tenants (id text PRIMARY KEY, count int)")
    Path("tenant.sql").write_text(MAP)
    troupe(node, "map", "use", "tenant.sql", "--store", "sqlite:other.db")
    troupe(node, "export", "--all", "--drop-pending", "mapped")
    assert "tenant, which had a map" in troupe(node, "import", "mapped", code=2)


def parents_are_imported_first(node: str) -> None:
    for selection in ("room", "family"), ("family", "--skip", "tenant", "--skip", "branch", "--skip", "aisle"):
        assert "room needs its parent kind tenant" in troupe(node, "import", *selection, code=2)
    assert "then use --trust-parents" in troupe(node, "import", "family/room.jsonl", code=1)
    for options in ("family/room.jsonl",), ("room", "family"):
        assert "1 created" in troupe(node, "import", *options, "--trust-parents", "--dry-run")
    for _ in range(2):  # gives it another state
        troupe(node, "call", "tenant/live", "make")
    assert "inherit roles from its rejected" in troupe(node, "import", "family", code=1)
    for kind in "room", "branch":
        assert '"state"' not in troupe(node, "export", kind)
    results = map(json.loads, troupe(node, "import", "family", "--replace", "--json").splitlines())
    assert [each["kind"] for each in results if "reserved" not in each][:3] == ["tenant", "branch", "aisle"]
    troupe(node, "import", "tenant", "family")
    path = Path("family/manifest.json")
    path.write_text(json.dumps({**json.loads(path.read_text()), "parents": {}}))  # as without policies
    assert "--trust-parents" in troupe(node, "import", "room", "family", "--replace", code=1)
    path.write_text(json.dumps({**json.loads(path.read_text()), "parents": {"room": ["room"]}}))  # as in a tree
    assert "whose states do not come first" in troupe(node, "import", "room", "family", code=2)
    for parents in None, {"room": "tenant"}, {"room": [1, "tenant"]}:
        path.write_text(json.dumps({**json.loads(path.read_text()), "parents": parents}))
        assert "is damaged" in troupe(node, "import", "room", "family", code=2)


def a_taken_id_stops_the_import(node: str) -> None:
    troupe(node, "import", "all", "--dry-run")
    troupe(node, "call", "tenant/gone", "make")
    assert "No states were imported" in troupe(node, "import", "all", "--replace", code=1)
    assert '"state"' not in troupe(node, "export", "note")
    assert "gone" in troupe(node, "list", "tenant")
    troupe(node, "purge", "tenant/gone", "--yes", "--free-id")


def damage_is_refused(node: str) -> None:
    path = Path("all/tenant.reserved.ndjson")
    line = path.read_text()
    for text, cause in (
        (line.replace("true", "false"), "must be true"),
        (line.replace("true", 'true, "state": {}'), 'cannot have "state"'),
        (line + '{"id": "gone", "collection": "c", "key": "k", "value": 1}', "without a state"),
    ):
        path.write_text(text)
        assert path.name in troupe(node, "import", "all", code=2)
        assert cause in troupe(node, "import", "tenant", str(path), code=1)
    path.write_text(line)


def main() -> None:
    os.environ["PYTHONPATH"] = str(SDK)
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        Path("app.py").write_text(APP)
        with serving("source") as node:
            entities_cannot_recreate_an_open_parent(node)
            entities_can_recreate_other_kinds(node)
            a_purge_needs_a_confirmation(node)
            export(node)
        a_role_without_list_is_refused_early()
        a_rollback_keeps_the_id("parent", "without-child-policies")
        a_rollback_keeps_the_id("", "without-policies")
        with serving("other") as node:
            parents_are_imported_first(node)
            a_mapped_parent_needs_a_confirmation(node)
        with serving("target") as node:
            assert "room: 1 reserved id: 1 created" in troupe(node, "import", "room", "all")
            a_taken_id_stops_the_import(node)
            damage_is_refused(node)
            assert "tenant: 1 reserved id: 1 created" in troupe(node, "import", "all")
            assert "tenant: 1 reserved id: 0 created, 1 unchanged" in troupe(node, "import", "all")
        with serving("target") as node:
            assert_reserved(node)
            troupe(node, "call", "tenant/never", "make")


main()
