#!/usr/bin/env python3
"""Large backlogs with the `troupe` command of this and the previous release, and through a rolling upgrade.

    backlogs.py BUILD sqlite|postgres [SCENE...]
"""

import json
import random
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from children import wait
from sites import WORKER, Member, Site, current, new_site, release
from troupe import AlreadyExists, Refused

NEW, OLD = current(sys.argv[1]), release("0.5")
LARGE = 300  # more plans than a row holds


def start(site: Site, name: str = "n1") -> Member:
    return site.start(NEW, *WORKER, "--task-grace", "1s", name=name)


def fill_backlogs(site: Site, at: Member) -> None:
    site.closed.touch()
    at.call("small", "bump")
    at.call("large", "post", to="large", count=LARGE)
    at.call("large", "plan", count=LARGE)
    at.call("large", "begin", count=100)
    at.call_with_keys("source/keys", "bump", 500)
    assert site.entries() > 2 * LARGE


def check_backlogs(site: Site, at: Member) -> None:
    at.call_with_keys("source/keys", "bump", 500)
    assert at.call("keys", "total") == 500
    site.closed.unlink()
    at.retry("outbox", "source/large")
    at.retry("reminders", "source/large")
    at.expect("sink/large", "got", {"large": list(range(LARGE))})
    at.expect_rung("large", LARGE)
    at.expect_finished("large", 100)


def tools_ignore_backlogs(site: Site) -> None:
    new = start(site)
    fill_backlogs(site, new)
    assert site.sql("SELECT count(*) FROM @entries") == "0"
    export = site.folder / "export.jsonl"
    for cli in OLD, NEW:
        export.write_text(new.troupe("export", "source", "--fresh", cli=cli))
        records = [json.loads(line) for line in export.read_text().splitlines()]
        assert sorted(r["id"] for r in records if "id" in r) == ["keys", "large", "small"], records
        assert "collection" not in export.read_text(), records
        directory = site.folder / ("old" if cli is OLD else "new")
        new.troupe("export", "--all", *([] if cli is OLD else ["--drop-pending"]), str(directory), cli=cli)
        pending = (directory / "pending.ndjson").read_text()
        assert (pending.count('"take"'), pending.count('"ring"')) == (LARGE, LARGE), pending[:1000]
        new.troupe("import", str(directory), cli=cli)
        new.troupe("import", str(export), cli=cli)
        for words in ("list", "source"), ("get", "source/large", "--collections"), ("outbox", "source/large"), ("tasks",):
            output = new.troupe(*words, "--json", cli=cli)
            assert "\\u0001" not in output and "\1" not in output, output
    check_backlogs(site, new)

    with new_site("sqlite") as other:
        copy = start(other)
        copy.troupe("import", str(site.folder / "new"))
        assert (copy.call("keys", "total"), copy.plans("source/large", "messages"), other.entries()) == (500, [], 0)


def replace_and_purge(site: Site) -> None:
    new = start(site)
    fill_backlogs(site, new)
    replacement = site.folder / "replacement.jsonl"
    replacement.write_text("\n".join(json.dumps({"id": id, "state": {"count": 7}}) for id in ("large", "keys")))
    new.troupe("import", "source", str(replacement), "--replace")
    new.call("doomed", "post", to="doomed", count=LARGE)
    new.call("doomed", "plan", count=LARGE)
    new.node.stop()

    # A replaced state keeps its messages and keys, and loses its reminders.
    new = start(site)
    new.call_with_keys("source/keys", "bump", 500)
    assert new.call("keys", "total") == 7
    assert (len(new.plans("source/large", "messages")), new.plans("source/large", "reminders")) == (LARGE, [])
    new.troupe("purge", "source/doomed", "--yes")
    new.troupe("purge", "source/keys", "--yes", cli=OLD)
    site.closed.unlink()
    new.retry("outbox", "source/large")
    new.expect("sink/large", "got", {"large": list(range(LARGE))})
    wait("no entries remain", lambda: site.entries() == 0)
    new.node.stop()

    new = start(site)
    new.call("doomed", "bump")
    assert (new.plans("source/doomed", "messages"), new.plans("source/doomed", "reminders")) == ([], [])
    assert not new.state("sink/doomed", "got")
    new.call_with_keys("source/keys", "bump", 500)
    assert new.call("keys", "total") == 500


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


def rolling_upgrade(site: Site) -> None:
    members = [start(site, f"n{i}") for i in range(3)]
    load = Load(members)
    with ThreadPoolExecutor(len(load.steps)) as pool:
        runs = [pool.submit(load.run, i) for i in range(len(load.steps))]
        try:
            for i in range(3):
                load.wait_more()
                site.closed.touch()  # so that plans are pending, and tasks are running, while entities move
                members[i].node.stop()
                members[i] = start(site, f"n{i}")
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


ON_ONE_NODE = [tools_ignore_backlogs, replace_and_purge]
SCENES = {"sqlite": ON_ONE_NODE, "postgres": [*ON_ONE_NODE, rolling_upgrade]}


def main(store: str, chosen: list[str]) -> None:
    for scene in SCENES[store]:
        if not chosen or scene.__name__ in chosen:
            with new_site(store) as site:
                if site.database:
                    site.migrate(NEW)
                scene(site)
            print(f"{scene.__name__}: passed", flush=True)


main(sys.argv[2], sys.argv[3:])
