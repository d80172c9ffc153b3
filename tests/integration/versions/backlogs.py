#!/usr/bin/env python3
"""Messages, reminders, tasks, receipts and idempotency keys between version 0.4 and the current one.

    backlogs.py BUILD RELEASE_FOLDER sqlite|postgres [SCENE...]

Each node runs backlog_app.py with the Python SDK of its own version.
"""

import contextlib
import json
import os
import random
import sqlite3
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from children import DEADLINE_S, wait
from node_launcher import Node
from postgres_launcher import Postgres
from troupe import AlreadyExists, Client, NotFound, Refused, ResourceExhausted

APP = Path(__file__).resolve().with_name("backlog_app.py")
ROW_PLANS, KEYS, SENDERS, TASKS = 64, 3000, 600, 40
LARGE = 300  # more plans than 0.4 allows
UNTIL_UPGRADE = "until all nodes have version 0.5 and a `backlog-max` above 0"


@dataclass(frozen=True)
class Version:
    programs: Path
    sdk: Path


NEW = Version(Path(sys.argv[1], "bin").resolve(), APP.parents[3] / "sdk/python/src")
OLD = Version(Path(sys.argv[2], "build/release/bin").resolve(), Path(sys.argv[2], "sdk/python/src").resolve())


class Site:
    """A store, and the folder that its nodes share."""

    def __init__(self, folder: Path, database: Postgres | None, stack: contextlib.ExitStack) -> None:
        self.folder, self.database, self.stack = folder, database, stack
        self.store = database.url() if database else f"sqlite:{folder}/troupe.db"
        self.closed = folder / "closed"

    def start(self, version: Version, *options: str, name: str = "n1") -> "Member":
        if self.database and version is NEW:
            migrate = [str(NEW.programs / "troupe-node"), "migrate", "--store", self.store]
            subprocess.run(migrate, check=True, capture_output=True)
        node = Node(
            version.programs / "troupe-node", "--store", self.store, "--partitions", "256",
            "--worker", f"{sys.executable} -m troupe {APP}", "--task-grace", "1s", *options,
            name=name, folder=self.folder, own_group=True,
            env=os.environ | {"PYTHONPATH": str(version.sdk), "PWD": str(self.folder)},
        )  # fmt: skip
        address = self.stack.enter_context(node).wait_ready()
        return Member(version, node, address, self.stack.enter_context(Client(address, timeout=DEADLINE_S)))

    def number(self, query: str) -> int:
        """Run a query in which `@` stands for the schema."""
        if self.database:
            return int(self.database.sql(query.replace("@", "troupe.")))
        with contextlib.closing(sqlite3.connect(self.folder / "troupe.db", timeout=DEADLINE_S)) as file:
            return int(file.execute(query.replace("@entity", "entity").replace("@", "troupe_")).fetchone()[0])

    def entries(self) -> int:
        """Return the number of stored entries, without those of the kinds' own collections."""
        return self.number("SELECT (SELECT count(*) FROM @entry) - (SELECT count(*) FROM @entries)")


@dataclass
class Member:
    version: Version
    node: Node
    address: str
    client: Client

    def run(self, *words: str, cli: Version | None = None) -> subprocess.CompletedProcess[str]:
        command = [str((cli or self.version).programs / "troupe"), "--node", self.address, *words]
        return subprocess.run(command, capture_output=True, text=True, check=False, timeout=2 * DEADLINE_S)

    def troupe(self, *words: str, cli: Version | None = None) -> str:
        done = self.run(*words, "--timeout", f"{DEADLINE_S}s", cli=cli)
        assert done.returncode == 0, done
        return done.stdout

    def call(self, source: str, method: str, **arguments: object) -> Any:
        return self.client.call(f"source/{source}", method, arguments)

    def state(self, entity: str, field: str) -> Any:
        try:
            return self.client.get(entity).get(field)
        except NotFound:
            return None

    def plans(self, source: str, field: str) -> list[dict[str, Any]]:
        command = "outbox" if field == "messages" else field
        return list(json.loads(self.troupe(command, f"source/{source}", "--json")).get(field, []))

    def retry(self, command: str, source: str) -> None:
        """End the backoffs. The exit code is 1 if nothing had one."""
        assert self.run(command, f"source/{source}", "--retry").returncode in (0, 1)

    def bump_with_keys(self, source: str, count: int) -> None:
        def bump(n: int) -> None:
            with contextlib.suppress(AlreadyExists):  # a retry whose reply has been dropped
                self.client.call(f"source/{source}", "bump", key=f"key-{n}")

        with ThreadPoolExecutor(32) as pool:
            list(pool.map(bump, range(count)))

    def expect(self, entity: str, field: str, expected: object, form: Callable[[Any], object] = lambda x: x) -> None:
        try:
            wait(f"{field} of {entity}", lambda: form(self.state(entity, field) or []) == expected)
        except AssertionError as error:
            raise AssertionError(f"expected {expected}, but found {self.state(entity, field)}") from error

    def expect_rung(self, source: str, count: int) -> None:
        self.expect(f"source/{source}", "rung", list(range(count)), sorted)

    def expect_finished(self, source: str, count: int) -> None:
        outcomes = sorted(f"{n}: first {n}, second {n}" for n in range(count))
        self.expect(f"source/{source}", "finished", outcomes, sorted)

    def expect_noted(self, journal: str, count: int) -> None:
        def entries() -> list[list[int]]:
            return sorted(self.client.call(f"journal/{journal}", "entries", {"count": count}))

        wait(f"the entries of {journal}", lambda: entries() == [[n, n + 1] for n in range(count)])

    def expect_old_limits(self, source: str) -> None:
        """Expect refusals from the current version. An owner of version 0.4 has other words."""
        for method, arguments in ("post", {"to": "nobody"}), ("plan", {"distant": True}), ("begin", {}):
            try:
                self.call(source, method, count=ROW_PLANS + 1, first=LARGE, **arguments)
            except ResourceExhausted as error:
                assert "64" in error.text and UNTIL_UPGRADE in error.text, error
            else:
                raise AssertionError(f"{method} has exceeded the limits of 0.4")


# ---- rows at the limits of 0.4 ----


def fill_rows(site: Site, at: Member) -> list[dict[str, Any]]:
    """Fill rows to the limits of 0.4, and return the distant reminders."""
    site.closed.touch()
    at.call("mail", "post", to="parked", count=ROW_PLANS, rejects=True)
    wait("messages are parked", lambda: sum(bool(s.get("parked")) for s in at.plans("mail", "messages")) == ROW_PLANS)
    at.call("mail", "post", to="waiting", count=ROW_PLANS)
    at.call("mail", "plan", count=ROW_PLANS)
    at.call("distant", "plan", count=ROW_PLANS, distant=True)
    at.call("tasks", "begin", count=TASKS)
    at.bump_with_keys("keys", KEYS)
    wait("all tasks run", lambda: [t["phase"] for t in at.plans("tasks", "tasks")] == ["running"] * TASKS)
    return at.plans("distant", "reminders")


def crash_with_receipts(site: Site, at: Member, *options: str) -> None:
    """Leave many receipts in one row: those of messages that were pending at a crash are kept longer."""
    gate = site.folder / "hub-closed"
    gate.touch()
    with ThreadPoolExecutor(32) as pool:
        list(pool.map(lambda n: at.call(f"s{n}", "post", to="hub", count=1), range(SENDERS)))
    at.node.crash()
    gate.unlink()
    at = site.start(at.version, *options)
    wait("the hub has most messages", lambda: len(at.state("sink/hub", "got") or ()) > SENDERS * 3 // 4)
    at.node.crash()
    size = site.number("SELECT max(length(plans)) FROM @entity WHERE kind = 'sink'")
    assert size > 4096, f"the hub has only {size} bytes of receipts"


def check_rows(site: Site, at: Member, distant: list[dict[str, Any]]) -> None:
    def due(reminders: list[dict[str, Any]]) -> set[tuple[str, str]]:
        return {(r["name"], r["due_ms"]) for r in reminders}

    assert len(distant) == ROW_PLANS
    at.call("distant", "bump")
    assert due(at.plans("distant", "reminders")) == due(distant)
    sends = at.plans("mail", "messages")
    assert (len(sends), sum(bool(s.get("parked")) for s in sends)) == (2 * ROW_PLANS, ROW_PLANS), sends
    at.bump_with_keys("keys", KEYS)
    assert at.call("keys", "total") == KEYS

    site.closed.unlink()
    at.retry("outbox", "mail")
    at.retry("reminders", "mail")
    for sink in "waiting", "parked":
        at.expect(f"sink/{sink}", "got", {"mail": list(range(ROW_PLANS))})
    at.expect_rung("mail", ROW_PLANS)
    at.expect_finished("tasks", TASKS)
    with ThreadPoolExecutor(32) as pool:  # a sender first repeats what it has not settled
        list(pool.map(lambda n: at.call(f"s{n}", "post", to="hub", count=1, first=1), range(SENDERS)))
    at.expect("sink/hub", "got", {f"s{n}": [0, 1] for n in range(SENDERS)})


def old_rows_open_whole(site: Site) -> None:
    old = site.start(OLD)
    distant = fill_rows(site, old)
    crash_with_receipts(site, old)

    new = site.start(NEW)
    for source in "mail", "distant", "tasks":
        new.call(source, "bump")
    new.client.call("source/keys", "plan", {"count": 1, "distant": True}, key="one more")
    wait("plans have moved to entries", lambda: site.entries() >= 3 * ROW_PLANS)
    new.node.stop()
    check_rows(site, site.start(NEW), distant)


def rollback_without_backlogs(site: Site) -> None:
    new = site.start(NEW, "--backlog-max", "0")
    distant = fill_rows(site, new)
    new.expect_old_limits("large")
    crash_with_receipts(site, new, "--backlog-max", "0")
    site.start(NEW, "--backlog-max", "0").node.stop()
    assert site.entries() == 0

    old = site.start(OLD)
    assert "$backlog" not in old.run("status").stdout
    check_rows(site, old, distant)


# ---- backlogs that 0.4 cannot load ----


def fill_backlogs(site: Site, at: Member) -> None:
    site.closed.touch()
    at.call("small", "bump")
    at.call("large", "post", to="large", count=LARGE)
    at.call("large", "plan", count=LARGE)
    at.call("large", "begin", count=100)
    at.bump_with_keys("keys", 500)
    assert site.entries() > 2 * LARGE


def check_backlogs(site: Site, at: Member) -> None:
    at.bump_with_keys("keys", 500)
    assert at.call("keys", "total") == 500
    site.closed.unlink()
    at.retry("outbox", "large")
    at.retry("reminders", "large")
    at.expect("sink/large", "got", {"large": list(range(LARGE))})
    at.expect_rung("large", LARGE)
    at.expect_finished("large", 100)


def expect_untouchable(site: Site, old: Member, reason: str) -> None:
    replacement = site.folder / "replacement.jsonl"
    for source in "large", "keys":
        replacement.write_text(json.dumps({"id": source, "state": {"count": -1}}))
        for words in ("call", f"source/{source}", "bump"), ("import", "source", str(replacement), "--replace"):
            done = old.run(*words, "--timeout", "2s")
            assert done.returncode == 1 and reason in done.stderr, done


def old_node_alone_keeps_backlogs(site: Site) -> None:
    new = site.start(NEW)
    new.call("drained", "post", to="drained", count=LARGE)
    new.expect("sink/drained", "got", {"drained": list(range(LARGE))})
    fill_backlogs(site, new)
    new.node.stop()
    entries = site.entries()

    old = site.start(OLD)
    expect_untouchable(site, old, "the cluster uses $backlog")
    old.troupe("kinds", "forget", "$backlog", "--yes")
    for source in "small", "drained":
        old.call(source, "bump")
    expect_untouchable(site, old, "Nothing is overwritten")
    old.node.stop()
    assert site.entries() == entries
    check_backlogs(site, site.start(NEW))


def rollback_after_draining(site: Site) -> None:
    new = site.start(NEW)
    fill_backlogs(site, new)
    new.node.stop()

    new = site.start(NEW, "--backlog-max", "0")
    new.expect_old_limits("large")
    check_backlogs(site, new)
    new.troupe("purge", "source/keys", "--yes")  # instead of waiting until the keys expire
    wait("no entries remain", lambda: site.entries() == 0)
    new.node.stop()

    old = site.start(OLD)
    old.troupe("kinds", "forget", "$backlog", "--yes")
    old.call("large", "post", to="large", count=1, first=LARGE)
    old.expect("sink/large", "got", {"large": list(range(LARGE + 1))})
    old.expect_rung("large", LARGE)


def old_node_stands_aside(site: Site) -> None:
    new = site.start(NEW)
    fill_backlogs(site, new)
    old = site.start(OLD, name="n2")
    wait("the old node names the feature", lambda: "$backlog" in old.run("status").stdout)
    for n in range(16):  # the old node forwards calls, and the limits stay lifted
        old.call(f"s{n}", "plan", count=ROW_PLANS + 1, distant=True)
    check_backlogs(site, old)


def tools_ignore_backlogs(site: Site) -> None:
    new = site.start(NEW)
    fill_backlogs(site, new)
    assert site.number("SELECT count(*) FROM @entries") == 0
    export = site.folder / "export.jsonl"
    for cli in OLD, NEW:
        export.write_text(new.troupe("export", "source", "--fresh", cli=cli))
        records = [json.loads(line) for line in export.read_text().splitlines()]
        assert sorted(r["id"] for r in records if "id" in r) == ["keys", "large", "small"], records
        assert "collection" not in export.read_text(), records
        directory = site.folder / ("old" if cli is OLD else "new")
        new.troupe("export", "--all", str(directory), cli=cli)
        pending = (directory / "pending.ndjson").read_text()
        assert (pending.count('"take"'), pending.count('"ring"')) == (LARGE, LARGE), pending[:1000]
        new.troupe("import", str(directory), cli=cli)
        new.troupe("import", str(export), cli=cli)
        for words in ("list", "source"), ("get", "source/large", "--collections"), ("outbox", "source/large"), ("tasks",):
            output = new.troupe(*words, "--json", cli=cli)
            assert "\\u0001" not in output and "\1" not in output, output
    check_backlogs(site, new)

    with new_site("sqlite") as other:
        copy = other.start(NEW)
        copy.troupe("import", str(site.folder / "new"))
        assert (copy.call("keys", "total"), copy.plans("large", "messages"), other.entries()) == (500, [], 0)


def replace_and_purge(site: Site) -> None:
    new = site.start(NEW)
    fill_backlogs(site, new)
    replacement = site.folder / "replacement.jsonl"
    replacement.write_text("\n".join(json.dumps({"id": id, "state": {"count": 7}}) for id in ("large", "keys")))
    new.troupe("import", "source", str(replacement), "--replace")
    new.call("doomed", "post", to="doomed", count=LARGE)
    new.call("doomed", "plan", count=LARGE)
    new.node.stop()

    # A replaced state keeps its messages and keys, and loses its reminders.
    new = site.start(NEW)
    new.bump_with_keys("keys", 500)
    assert new.call("keys", "total") == 7
    assert (len(new.plans("large", "messages")), new.plans("large", "reminders")) == (LARGE, [])
    new.troupe("purge", "source/doomed", "--yes")
    new.troupe("purge", "source/keys", "--yes", cli=OLD)
    site.closed.unlink()
    new.retry("outbox", "large")
    new.expect("sink/large", "got", {"large": list(range(LARGE))})
    wait("no entries remain", lambda: site.entries() == 0)
    new.node.stop()

    new = site.start(NEW)
    new.call("doomed", "bump")
    assert (new.plans("doomed", "messages"), new.plans("doomed", "reminders")) == ([], [])
    assert not new.state("sink/doomed", "got")
    new.bump_with_keys("keys", 500)
    assert new.call("keys", "total") == 500


# ---- a rolling upgrade ----


class Load:
    """Each source sends, reminds, starts a task and adds entries in each step. Steps are retried with their key."""

    def __init__(self, members: list[Member]) -> None:
        self.members, self.steps, self.ends = members, [0] * 8, threading.Event()

    def try_step(self, i: int) -> bool:
        client, n = random.choice(self.members).client, self.steps[i]
        try:
            client.call(f"source/l{i}", "step", {"to": f"k{i % 3}", "n": n}, key=str(n), timeout=2)
        except Refused as error:
            return isinstance(error, AlreadyExists)
        return True

    def run(self, i: int) -> None:
        while not self.ends.wait(0.05):
            wait(f"a step of source {i}", lambda: self.try_step(i))
            self.steps[i] += 1

    def wait_more(self) -> None:
        least = [n + 10 for n in self.steps]
        wait("each source advances", lambda: all(n >= to for n, to in zip(self.steps, least, strict=True)))


def is_refused_by_new_owner(at: Member) -> bool:
    try:
        at.call(f"probe{random.getrandbits(32)}", "plan", count=ROW_PLANS + 1, distant=True)
    except ResourceExhausted as error:
        return UNTIL_UPGRADE in error.text
    raise AssertionError("the limits were lifted beside an old node")


def rolling_upgrade(site: Site) -> None:
    members = [site.start(OLD, name=f"n{i}") for i in range(3)]
    load = Load(members)
    with ThreadPoolExecutor(len(load.steps)) as pool:
        runs = [pool.submit(load.run, i) for i in range(len(load.steps))]
        try:
            for i in range(3):
                load.wait_more()
                if i > 0:
                    wait("a new owner refuses", lambda: is_refused_by_new_owner(members[0]))
                    assert site.entries() == 0
                site.closed.touch()  # so that plans are pending, and tasks are running, while entities move
                members[i].node.stop()
                members[i] = site.start(NEW, name=f"n{i}")
                site.closed.unlink()
            load.wait_more()
        finally:
            load.ends.set()
        for run in runs:
            run.result()

    at = members[0]
    for i, steps in enumerate(load.steps):
        assert at.call(f"l{i}", "total") == steps
        at.expect_rung(f"l{i}", steps)
        at.expect_finished(f"l{i}", steps)
        at.expect_noted(f"l{i}", steps)
    for k in range(3):
        got = {f"l{i}": list(range(4 * n)) for i, n in enumerate(load.steps) if i % 3 == k}
        at.expect(f"sink/k{k}", "got", got)
    for n in range(12):
        at.call(f"large{n}", "post", to=f"large{n}", count=LARGE)
    for n in range(12):
        at.expect(f"sink/large{n}", "got", {f"large{n}": list(range(LARGE))})


ON_ONE_NODE = [
    old_rows_open_whole,
    rollback_without_backlogs,
    rollback_after_draining,
    old_node_alone_keeps_backlogs,
    tools_ignore_backlogs,
    replace_and_purge,
]
SCENES = {"sqlite": ON_ONE_NODE, "postgres": [*ON_ONE_NODE, old_node_stands_aside, rolling_upgrade]}


@contextlib.contextmanager
def new_site(store: str) -> Iterator[Site]:
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        yield Site(folder, stack.enter_context(Postgres(folder)) if store == "postgres" else None, stack)


def main(store: str, chosen: list[str]) -> None:
    if not (OLD.programs / "troupe-node").exists():
        print("skipped: run tools/dev/old-release first")
        sys.exit(77)
    for scene in SCENES[store]:
        if not chosen or scene.__name__ in chosen:
            with new_site(store) as site:
                scene(site)
            print(f"{scene.__name__}: passed", flush=True)


main(sys.argv[3], sys.argv[4:])
