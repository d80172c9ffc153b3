#!/usr/bin/env python3
"""Data that an earlier release has stored opens whole after the upgrade: stop, migrate, start.

    old_data.py BUILD RELEASE sqlite|postgres [PART...]

Each part in PARTS is a generator. It writes with the old node and yields. It then gets the current node, and compares.
The Python client is that of 0.5, which works with all of these nodes.
"""

import hashlib
import json
import sqlite3
import string
import sys
from collections.abc import Callable, Generator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from children import DEADLINE_S, wait
from postgres_launcher import SqlError
from sites import HERE, WORKER, Member, Site, Version, current, new_site, release
from troupe import Client, PermissionDenied

Part = Generator[None, Member]

RELEASE = sys.argv[2]
NEW, OLD = current(sys.argv[1]), release(RELEASE)
ADVICE = "To upgrade: stop all nodes, migrate, start"
COUNTERS, SENDERS = 300, 600
# Up to 0.4, these numbers fill a row to its limits. 0.5 stores the larger ones in system collections.
PLANS, TASKS, KEYS = (300, 100, 3000) if RELEASE >= "0.5" else (64, 40, 3000 if RELEASE >= "0.4" else 500)
TOKENS = {user: user * 16 for user in ("root", "ann", "bob")} if RELEASE >= "0.5" else {}


def start(site: Site, version: Version, name: str = "n1") -> Member:
    return site.start(version, *options(site, version), name=name, token=TOKENS.get("root"))


def options(site: Site, version: Version) -> list[str]:
    """Return the options that load the kinds of the old release, built for this version."""
    words = ["--kinds", str(version.build / "lib/counter.so")]
    if RELEASE >= "0.2":
        relay = site.folder / ("old.so" if version is OLD else "new.so")
        if not relay.exists():
            done = site.run("cc", "-shared", "-fPIC", f"-I{version.source}/include", str(HERE / "relay.c"), "-o", str(relay))
            assert done.returncode == 0, done
        words += ["--kinds", str(relay)]
    if RELEASE >= "0.3":
        words += WORKER
    if RELEASE >= "0.4":
        words += ["--task-grace", "1s"]
    if TOKENS:
        rules = [f"token {hashlib.sha256(token.encode()).hexdigest()} {user}" for user, token in TOKENS.items()]
        (site.folder / "acl").write_text("\n".join(["version 2", "bind operate root", "bind write ann bob", *rules, ""]))
        (site.folder / "token").touch(0o600)
        (site.folder / "token").write_text(TOKENS["root"])
        words += ["--acl", "acl"]
    return words


def count_parked(at: Member, entity: str) -> int:
    return sum(bool(message.get("parked")) for message in at.plans(entity, "messages"))


def due_times(at: Member, entity: str) -> dict[str, str]:
    return {reminder["name"]: reminder["due_ms"] for reminder in at.plans(entity, "reminders")}


def expect_counters(at: Member) -> None:
    for n in range(COUNTERS):
        assert at.state(f"counter/{n}", "value") == str(n + 1), n


def receipts(old: Member) -> Part:
    """One recipient has many receipts, because those of messages that were pending at a crash are kept longer."""
    gate = old.site.folder / "hub-closed"
    gate.touch()
    with ThreadPoolExecutor(32) as pool:
        list(pool.map(lambda n: old.call(f"s{n}", "post", to="hub", count=1), range(SENDERS)))
    old.node.crash()
    gate.unlink()
    old.restart()
    wait("the hub has most messages", lambda: len(old.state("sink/hub", "got") or ()) > SENDERS * 3 // 4)
    size = int(old.site.sql("SELECT max(length(plans)) FROM @entity WHERE kind = 'sink'"))
    assert size > 4096 or RELEASE >= "0.5", f"the hub has only {size} bytes of receipts"
    new = yield
    with ThreadPoolExecutor(32) as pool:  # a sender first repeats what it has not settled
        list(pool.map(lambda n: new.call(f"s{n}", "post", to="hub", count=1, first=1), range(SENDERS)))
    new.expect("sink/hub", "got", {f"s{n}": [0, 1] for n in range(SENDERS)})


def states(old: Member) -> Part:
    for n in range(COUNTERS):
        old.client.call(f"counter/{n}", "incr", {"by": n + 1})  # most are saved only by the stop
    new = yield
    expect_counters(new)


def plugin_plans(old: Member) -> Part:
    old.troupe("call", "relay/sender", "fill")
    new = yield

    def letters(id: str) -> str:
        return new.troupe("call", f"relay/{id}", "read").strip()

    assert len(new.plans("relay/sender", "messages")) == 26
    yield
    new.retry("outbox", "relay/sender")
    wait("the messages arrive in order", lambda: letters("waiting") == string.ascii_lowercase)
    wait("the reminders fire", lambda: "".join(sorted(letters("sender"))) == string.ascii_lowercase)


def keys(old: Member) -> Part:
    old.call_with_keys("counter/keys", "incr_durable", KEYS)
    new = yield
    new.call_with_keys("counter/keys", "incr_durable", KEYS)
    assert new.state("counter/keys", "value") == str(KEYS)


def worker_keys(old: Member) -> Part:
    old.call_with_keys("source/keys", "bump", KEYS)
    new = yield
    new.client.call("source/keys", "bump", key="one more")
    new.call_with_keys("source/keys", "bump", KEYS)
    assert new.call("keys", "total") == KEYS + 1


def messages(old: Member) -> Part:
    parked = PLANS if RELEASE >= "0.4" else 0  # up to 0.3, parking takes 16 attempts, or about 20 minutes
    old.call("mail", "post", to="parked", count=parked, rejects=True)
    wait("messages are parked", lambda: count_parked(old, "source/mail") == parked)
    old.call("mail", "post", to="waiting", count=PLANS)
    new = yield
    new.call("mail", "bump")
    assert (len(new.plans("source/mail", "messages")), count_parked(new, "source/mail")) == (PLANS + parked, parked)
    yield
    new.retry("outbox", "source/mail")
    new.expect("sink/waiting", "got", {"mail": list(range(PLANS))})
    if parked:
        new.expect("sink/parked", "got", {"mail": list(range(parked))})


def reminders(old: Member) -> Part:
    old.call("due", "plan", count=PLANS)
    old.call("distant", "plan", count=PLANS, distant=True)
    before = due_times(old, "source/distant")
    assert len(before) == PLANS
    new = yield
    new.call("distant", "bump")
    yield
    assert due_times(new, "source/distant") == before
    new.retry("reminders", "source/due")
    new.expect_rung("due", PLANS)


def schedules(old: Member) -> Part:
    old.call("calendar", "schedule")
    (before,) = old.plans("source/calendar", "reminders")
    assert "Europe/Berlin" in str(before), before
    new = yield
    (after,) = new.plans("source/calendar", "reminders")
    assert before.items() <= after.items(), (before, after)


def tasks(old: Member) -> Part:
    old.call("tasks", "begin", count=TASKS)
    wait("tasks run", lambda: sum(task["phase"] == "running" for task in old.plans("source/tasks", "tasks")) >= 40)
    new = yield
    new.call("tasks", "bump")
    assert len(new.plans("source/tasks", "tasks")) == TASKS
    yield
    new.expect_finished("tasks", TASKS)


def collections(old: Member) -> Part:
    for n in range(50):
        old.client.call("journal/j", "note", {"n": n})
    new = yield
    new.expect_noted("j", 50)
    new.client.call("journal/j", "note", {"n": 50})
    yield
    new.expect_noted("j", 51)


def system_collections(old: Member) -> Part:
    """Check that the other parts have made 0.5 move backlogs out of their rows."""
    wait("backlogs are stored as entries", lambda: old.site.entries() > 3 * PLANS)
    yield


def maps(old: Member) -> Part:
    """Troupe keeps band/1, and the table keeps band/2 and band/3."""
    site = old.site
    site.sql("CREATE TABLE bands (id integer PRIMARY KEY, name text NOT NULL)")
    site.sql("INSERT INTO bands VALUES (1, 'a'), (2, 'b'), (3, 'c')")
    draft = old.run("map", "draft", "band", "--table", "bands")
    (site.folder / "band.sql").write_text(draft.stdout)
    for done in draft, old.run("map", "use", "band.sql"), old.run("take", "band", "--where", "id = 1"):
        assert done.returncode == 0, done
    old.client.call("band/1", "rename", {"name": "old"})
    new = yield
    assert [new.state(f"band/{n}", "name") for n in (1, 2, 3)] == ["old", "b", "c"]
    try:
        site.sql("UPDATE bands SET name = 'sql' WHERE id = 1")
    except (SqlError, sqlite3.IntegrityError):
        pass
    else:
        raise AssertionError("SQL has written the row of a taken entity")
    site.sql("UPDATE bands SET name = 'sql' WHERE id = 2")
    new.expect("band/2", "name", "sql")
    done = new.run("take", "band", "--where", "id = 3")
    assert done.returncode == 0, done
    for n in 1, 3:
        new.client.call(f"band/{n}", "rename", {"name": "new"})
    wait("the rows are written", lambda: site.sql("SELECT name FROM bands ORDER BY id").split() == ["new", "sql", "new"])


def indexes(old: Member) -> Part:
    def rows(at: Member) -> list[int]:
        return [row["value"]["n"] for row in json.loads(at.troupe("call", "doc/all", "$query"))["rows"]]

    for n in range(12):
        for _ in range(n + 1):
            old.client.call(f"doc/{n:02}", "add")
    wait("the index is built", lambda: rows(old) == list(range(1, 13)))
    new = yield
    assert rows(new) == list(range(1, 13))
    new.client.call("doc/11", "add")
    wait("the index follows", lambda: rows(new) == [*range(1, 12), 13])


def history(old: Member) -> Part:
    """Read the records that `indexes` has caused."""
    before = old.troupe("history", "doc/04", "--json")
    assert before.count('"change":') == 5, before
    new = yield
    assert new.troupe("history", "doc/04", "--json") == before
    new.client.call("doc/04", "add")
    assert json.loads(new.troupe("history", "doc/04", "--at", "2", "--json")) == {"n": 2}


def policies(old: Member) -> Part:
    def call(at: Member, user: str, id: str, method: str, key: str | None = None) -> Any:
        with Client(at.address, timeout=DEADLINE_S, token=TOKENS[user]) as client:
            try:
                return client.call(f"vault/{id}", method, key=key)
            except PermissionDenied:
                return "denied"

    for id, method in ("kept", "claim"), ("deleted", "claim"), ("deleted", "end"):
        assert call(old, "ann", id, method) is None
    assert [call(old, "ann", "kept", "add", key) for key in "aba"] == [1, 2, 1]
    new = yield
    assert [call(new, "ann", "kept", "add", key) for key in "abc"] == [1, 2, 3]
    assert call(new, "bob", "kept", "add", "a") == "denied"
    assert call(new, "bob", "deleted", "claim") == "denied"


def refusals(old: Member) -> Part:
    """A live old node stops the migration and a new node. After the migration, the old node is refused."""
    site = old.site

    def expect_refusal(version: Version, text: str, *more: str) -> None:
        node = site.launch(version, *options(site, version), *more, name="refused")
        code, log = node.wait(DEADLINE_S), node.read_log()
        assert code == 3 and text in log, (code, log)
        node.log.unlink()

    running = f"node 'n1' of cluster 'troupe' is running an earlier version of Troupe; nothing was changed. {ADVICE}"
    done = site.run(NEW.program("troupe-node"), "migrate")
    assert done.returncode == 3 and running in done.stderr, done
    expect_refusal(NEW, running, *(["--migrate", "auto"] if site.database else []))
    if site.database:
        expect_refusal(NEW, "Stop all nodes, run: troupe-node migrate")
    old.client.call("counter/beside", "incr_durable")
    new = yield
    if not site.database:
        expect_refusal(OLD, "newer program")
    else:  # the database cannot advise a node whose first statement names a function or column that is gone
        expect_refusal(OLD, {"0.1": "node_register", "0.2": ADVICE}.get(RELEASE, "run: troupe-node migrate"))
    assert new.state("counter/beside", "value") == "1"


def exports(old: Member) -> Part:
    """Import the old command's export into an empty store."""
    path = old.site.folder / "export"
    if RELEASE >= "0.3":
        old.troupe("export", "--all", "--fresh", str(path))
        expected = {"0.3": 1, "0.4": 2}.get(RELEASE, 3)
        assert json.loads((path / "manifest.json").read_text())["format"] == expected
    else:
        for n in range(COUNTERS):  # this command exports only what is saved
            old.troupe("call", f"counter/{n}", "read", "--ack", "durable")
        path.write_text(old.troupe("export", "counter"))
    yield
    with new_site("sqlite") as other:
        copy = start(other, NEW)
        copy.troupe("import", *([] if RELEASE >= "0.3" else ["counter"]), str(path))
        expect_counters(copy)
        if RELEASE >= "0.4":
            copy.expect_noted("j", 50)
        if RELEASE >= "0.5":
            copy.troupe("export", "--all", "--drop-pending", "again")
            assert '"reserved"' in "".join(map(Path.read_text, (other.folder / "again").glob("vault*")))


# Each part, with the first release that has its feature. A part that yields a second time continues after a restart of
# the current node, so it sees what that node has saved. Pending work can run from then on.
PARTS: list[tuple[Callable[[Member], Part], str]] = [
    (receipts, "0.4"),  # first, because it kills the old node
    (states, "0.1"),
    (plugin_plans, "0.2"),
    (keys, "0.2"),
    (worker_keys, "0.3"),
    (messages, "0.3"),
    (reminders, "0.3"),
    (schedules, "0.4"),
    (tasks, "0.4"),
    (collections, "0.4"),
    (system_collections, "0.5"),
    (maps, "0.3"),
    (indexes, "0.5"),
    (history, "0.5"),
    (policies, "0.5"),
    (exports, "0.2"),
    (refusals, "0.1"),
]


def resume(parts: list[Part], member: Member) -> list[Part]:
    """Run each part to its next yield, and return those that have not ended."""
    left = []
    for part in parts:
        try:
            part.send(member)
            left.append(part)
        except StopIteration:
            pass
    return left


def main(store: str, chosen: list[str]) -> None:
    with new_site(store) as site:
        site.closed.touch()
        if site.database:
            site.migrate(OLD)
        old = start(site, OLD)
        parts = [part(old) for part, since in PARTS if RELEASE >= since and (not chosen or part.__name__ in chosen)]
        for part in parts:
            next(part)
        old.node.stop()

        site.migrate(NEW)
        new = start(site, NEW)
        parts = resume(parts, new)
        new.node.stop()

        new.restart()
        site.closed.unlink()
        assert not resume(parts, new)
        new.node.stop()


main(sys.argv[3], sys.argv[4:])
